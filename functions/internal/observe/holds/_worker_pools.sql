-- The workers with a heartbeat in the last two minutes, in pools of those with the same tags, grants and subscriptions,
-- so that a caller parses each list of subscriptions once. Pools are numbered from 1. Must stay inlinable.
create or replace function pgbaton._worker_pools(at timestamptz)
returns table (pool integer, worker_ids text[], tags text[], queue_ids integer[], subscriptions jsonb)
language sql stable
as $$
    select distinct on (n.pool)
        n.pool, array_agg(n.worker_id) over (partition by n.pool), n.tags, n.queue_ids, n.subscriptions
    from (
        select
            w.worker_id, w.tags, w.queue_ids, w.subscriptions,
            -- *< compares bytes, which is far cheaper than comparing JSON. #> decompresses each value only once.
            dense_rank() over (order by row(w.tags, w.queue_ids, w.subscriptions #> '{}') using *<)::integer as pool
        from pgbaton.worker as w
        where not pgbaton._is_silent(w.heartbeat_at, at)
    ) as n
    order by n.pool
$$;
