-- The rows of queue_progress for the live jobs in some lanes, or in the id ranges los[i] to his[i].
create or replace function pgbaton._progress(
    lane_ids integer[], los bigint[], his bigint[], since timestamptz, horizon interval, action text,
    rates_as_delays boolean default false
)
returns setof pgbaton.job_progress
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_horizon_at constant timestamptz := coalesce(pgbaton._add_interval(v_now, horizon), 'infinity');
begin
    return query
    with spans as materialized (
        select s.lo, s.hi, s.queue_id, s.lane_id, s.singleton_key, s.changed_at, t.status
        from pgbaton.span as s
        cross join lateral pgbaton._span_status(s, v_now, v_horizon_at) as t
        where lane_ids is not null and (s.lane_id in (select unnest(lane_ids))) is true
        union all
        select greatest(s.lo, r.lo), least(s.hi, r.hi), s.queue_id, s.lane_id, s.singleton_key, s.changed_at, s.status
        from unnest(los, his) as r (lo, hi)
        cross join lateral (
            select n.lo, n.hi, n.queue_id, n.lane_id, n.singleton_key, n.changed_at, t.status
            from pgbaton.span as n
            cross join lateral pgbaton._span_status(n, v_now, v_horizon_at) as t
            where pgbaton._overlaps(n.lo, n.hi, r.lo, r.hi)
            offset 0
        ) as s
    ), limited as materialized (
        select l.id
        from pgbaton._rate_limited_lanes(array(select distinct s.lane_id from spans as s), v_horizon_at) as l (id)
        where rates_as_delays
    ), groups as materialized (
        select
            s.queue_id, s.singleton_key, s.lo as job_id, s.hi - s.lo + 1 as jobs,
            case
                when s.status = 'failed' and s.changed_at < since then 'failed_earlier'
                when not rates_as_delays or s.status not in ('ready', 'waiting', 'backing_off') then s.status
                when s.lane_id in (select l.id from limited as l) then 'scheduled'
                -- A claim delays a job that the rate of its key holds back, but a retry keeps its status.
                when s.status = 'backing_off'
                    and (pgbaton._key_rate(s.queue_id, s.singleton_key)).until > v_horizon_at then 'scheduled'
                else s.status
            end as status
        from spans as s
        where s.status not in ('key', 'dependency')
        union all
        select s.queue_id, s.singleton_key, generate_series(s.lo, s.hi), 1, s.status
        from spans as s
        where s.status = 'dependency'
        union all
        -- The jobs that wait in a key take their status from the key's holder.
        select k.queue_id, k.singleton_key, coalesce(h.lo, k.lo), k.jobs, case
            when h.status = 'failed' then 'failed job'
            when h.status in ('scheduled', 'dependency') then h.status
            when not rates_as_delays then 'waiting'
            when k.lane_id in (select l.id from limited as l) then 'scheduled'
            when h.status <> 'running' and h.lane_id in (select l.id from limited as l) then 'scheduled'
            when h.status = 'backing_off'
                and (pgbaton._key_rate(k.queue_id, k.singleton_key)).until > v_horizon_at then 'scheduled'
            else 'waiting'
        end
        from (
            select
                s.queue_id, s.singleton_key, min(s.lo) as lo, sum(s.hi - s.lo + 1)::bigint as jobs,
                case when min(s.lane_id) = max(s.lane_id) then min(s.lane_id) end as lane_id
            from spans as s
            where s.status = 'key'
            group by s.queue_id, s.singleton_key
        ) as k
        left join lateral (
            select n.lo, n.lane_id, t.status from pgbaton._key_holders(k.queue_id, k.singleton_key) as n
            cross join lateral pgbaton._span_status(n, v_now, v_horizon_at) as t
            limit 1
        ) as h on true
    ), resolved as materialized (
        select jsonb_object_agg(d.job_id, d.status) as statuses
        from pgbaton._dependency_status(
            array(select g.job_id from groups as g where g.status = 'dependency'), v_now, v_horizon_at, action,
            rates_as_delays
        ) as d
    ), counted as (
        select
            g.queue_id,
            case g.status when 'dependency' then (select r.statuses from resolved as r) ->> g.job_id::text
                else g.status end as status,
            sum(g.jobs)::bigint as jobs, min(g.job_id) as job_id
        from groups as g
        group by 1, 2
    )
    select
        (select q.name from pgbaton.queue as q where q.id = c.queue_id),
        case when b.is_blocked then 'blocked' else c.status end, case when b.is_blocked then c.status end,
        c.jobs, c.job_id, (pgbaton._live_span(c.job_id)).singleton_key
    from counted as c
    cross join lateral (
        select c.status in ('failed job', 'dependency', 'paused dependency', 'paused queue', 'paused key')
    ) as b (is_blocked)
    order by 1, 2, 3;
end;
$$;
