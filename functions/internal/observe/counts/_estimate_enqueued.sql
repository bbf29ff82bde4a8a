-- The jobs of each queue that were created from since to just before until, while the id sequence went from since_id to
-- until_id. Looks up at most max_rows ids, and each stands for its neighbours. Without since_id, returns nothing.
create or replace function pgbaton._estimate_enqueued(
    since timestamptz, until timestamptz, since_id bigint, until_id bigint, max_rows integer
)
returns table (queue_id integer, jobs bigint)
language plpgsql stable
as $$
declare
    v_first_id constant bigint := since_id - least(since_id, pgbaton._max_id_lag());
    v_stride constant bigint := greatest(until_id - v_first_id, 0) / max_rows + 1;
begin
    return query
    select l.queue_id, count(*) * v_stride
    from generate_series(until_id, v_first_id, -v_stride) as n (id)
    cross join lateral (
        -- The hash keeps the stride from matching a pattern, such as two queues in turns.
        select o.lane_id from pgbaton.job as o
        where o.id = n.id - abs(hashint8(n.id) % v_stride) and o.created_at >= since and o.created_at < until
        offset 0
    ) as j
    cross join lateral (select o.queue_id from pgbaton.lane as o where o.id = j.lane_id offset 0) as l
    group by l.queue_id;
end;
$$;
