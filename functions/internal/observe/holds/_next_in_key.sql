-- The first job that waits behind the holder of a key, and since when it has been due; no row if there is none. Must
-- stay inlinable.
create or replace function pgbaton._next_in_key(queue_id integer, singleton_key text)
returns table (job_id bigint, since timestamptz)
language sql stable
as $$
    select w.lo, greatest(j.created_at, w.run_at)
    from (
        select n.lo, n.run_at from only pgbaton.span as n
        where n.queue_id = _next_in_key.queue_id and n.singleton_key = _next_in_key.singleton_key
            and n.state = 'waiting'
        order by n.key_position
        limit 1
    ) as w
    cross join lateral (select n.created_at from pgbaton.job as n where n.id = w.lo offset 0) as j
$$;
