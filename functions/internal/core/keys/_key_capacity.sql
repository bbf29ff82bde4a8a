-- The number of free key_limit slots of a key; no row if the queue has no key_limit. Must stay inlinable.
create or replace function pgbaton._key_capacity(queue_id integer, singleton_key text)
returns setof bigint
language sql stable
as $$
    select l.size - (
        select pg_catalog.count(*) from only pgbaton.span as s
        where s.queue_id = $1 and s.singleton_key = $2 and pgbaton._is_key_limit_slot(s.slot)
    )
    from pgbaton.queue_limit as l
    where l.queue_id = $1 and l.kind = 'key'
$$;
