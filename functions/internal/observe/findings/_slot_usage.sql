-- The rows of slot_usage for these queues. job_id: the oldest running job of the type.
create or replace function pgbaton._slot_usage(among integer[], at timestamptz)
returns table (
    queue_ids integer[], workers integer, slots bigint, used_slots integer, queue text, job_type text, jobs integer,
    running_for interval, usual_run_time interval, is_stalled boolean, job_id bigint
)
language plpgsql stable
as $$
declare
    v_visible constant integer[] := pgbaton._allowed_queues('monitor');
begin
    return query
    with pools as materialized (select p.* from pgbaton._shared_queues(among, '{}', at) with ordinality as p),
    members as materialized (
        -- A worker has a row without a lane, and one for each span that it holds.
        select m.*, min(m.pool) over w as its_pool, max(m.capacity) over w as slots, sum(m.jobs) over w as held,
            bool_or(m.is_silent) over w as is_gone
        from (
            select
                i.id as worker_id, p.ordinality as pool, h.capacity, h.is_silent, null::integer as lane_id,
                null::bigint as lo, 0::bigint as jobs, null::timestamptz as claimed_at
            from pools as p
            cross join lateral unnest(p.worker_ids) as i (id)
            cross join lateral (
                select max(n.capacity) as capacity, pgbaton._is_silent(max(n.heartbeat_at), at) as is_silent
                from pgbaton.worker as n
                where n.worker_id = i.id and (v_visible is null or n.queue_ids && v_visible)
            ) as h
            union all
            select s.worker_id, null, null, null, s.lane_id, s.lo, s.hi - s.lo + 1, s.claimed_at
            from pgbaton.held_span as s
            where (s.queue_id in (select unnest(among)) and s.lease_until > at) is true
        ) as m
        window w as (partition by m.worker_id)
    ), totals as (
        select
            m.its_pool as pool, count(*) filter (where m.lane_id is null) as workers,
            case when bool_and(m.slots is not null) then sum(m.slots) filter (where m.lane_id is null) end as slots,
            sum(least(m.held, m.slots)) filter (where m.lane_id is null) as used
        from members as m
        where not m.is_gone
        group by 1
    ), types as materialized (
        select
            h.pool, l.queue_id, l.job_type, min(h.lane_id) as lane_id, sum(h.jobs) as jobs, min(h.since) as since,
            max(h.last_at) as last_at, min(h.lo) as job_id
        from (
            select
                m.its_pool as pool, m.lane_id, sum(m.jobs) as jobs, min(m.claimed_at) as since,
                max(m.claimed_at) as last_at, min(m.lo) as lo
            from members as m
            where not m.is_gone and m.lane_id is not null
            group by 1, 2
        ) as h
        cross join lateral (select n.queue_id, n.job_type from pgbaton.lane as n where n.id = h.lane_id offset 0) as l
        group by 1, 2, 3
    ), busiest as (
        select distinct on (t.pool) t.*, case
            when max(t.last_at) over w < at - interval '1 minute' then bool_and(coalesce(
                case when t.last_at < at - interval '1 minute' then
                    at - t.last_at > 10 * pgbaton._usual_run_time(t.lane_id, t.since)
                end,
                false
            )) over w
        end as are_all_slow
        from types as t
        window w as (partition by t.pool)
        order by t.pool, t.jobs desc, t.since, t.queue_id, t.job_type
    )
    select
        p.queue_ids, t.workers::integer, t.slots::bigint, t.used::integer,
        (select q.name from pgbaton.queue as q where q.id = b.queue_id), b.job_type, b.jobs::integer,
        greatest(at, b.since) - b.since,
        case when b.lane_id is not null then pgbaton._usual_run_time(b.lane_id, b.since) end,
        (b.are_all_slow and t.used >= t.slots) is true, b.job_id
    from pools as p
    inner join totals as t on t.pool = p.ordinality
    left join busiest as b on b.pool = p.ordinality
    order by p.ordinality;
end;
$$;
