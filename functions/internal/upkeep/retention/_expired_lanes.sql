-- The lanes that have finished jobs past their retention, the most overdue first, each with its _retention_cutoff.
-- Reads one history row of each lane. The tenants of a queue count as one lane, whose id is that of the queue, negated.
create or replace function pgbaton._expired_lanes(at timestamptz)
returns table (lane_id integer, before timestamptz)
language plpgsql stable
as $$
begin
    -- Skips through the history's index, because the table of lanes lacks those of dropped queues.
    return query (
        with recursive oldest as (
            (
                select h.lane_id, h.finished_at, h.queue_id from pgbaton.job_history as h
                where pgbaton._is_common_lane(h.lane_id)
                order by h.lane_id, h.finished_at
                limit 1
            )
            union all
            select n.lane_id, n.finished_at, n.queue_id
            from oldest as o
            cross join lateral (
                select h.lane_id, h.finished_at, h.queue_id from pgbaton.job_history as h
                where h.lane_id > o.lane_id
                order by h.lane_id, h.finished_at
                limit 1
            ) as n
        ), oldest_of_tenants as (
            select 0 as queue_id, null::timestamptz as finished_at
            union all
            select n.queue_id, n.finished_at from oldest_of_tenants as o
            cross join lateral (
                select h.queue_id, h.finished_at from pgbaton.job_history as h
                where h.queue_id > o.queue_id and pgbaton._is_tenant_lane(h.lane_id) is true
                order by h.queue_id, h.finished_at
                limit 1
            ) as n
        )
        select o.lane_id, b.before
        from (
            select l.* from oldest as l
            union all
            select -t.queue_id, t.finished_at, t.queue_id from oldest_of_tenants as t where t.queue_id > 0
        ) as o
        cross join lateral pgbaton._retention_cutoff(
            at, (select q.retention from pgbaton.queue as q where q.id = o.queue_id)
        ) as b (before)
        where o.finished_at < b.before
        order by b.before - o.finished_at desc, o.lane_id
    );
end;
$$;
