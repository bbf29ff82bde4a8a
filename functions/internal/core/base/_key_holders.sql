-- The span that holds the baton of a key: at most one row, unless the key is damaged. Must stay inlinable.
create or replace function pgbaton._key_holders(queue_id integer, singleton_key text)
returns setof pgbaton.span
language sql stable
as $$
    select s.* from only pgbaton.span as s
    where s.queue_id = _key_holders.queue_id and s.singleton_key = _key_holders.singleton_key
        and s.slot is not null and s.held_key is not null
$$;
