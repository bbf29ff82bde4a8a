-- The job types of these queues that have stored jobs, with the columns of _unclaimed_by_type. Where that was cut
-- short, _sampled_spans gives an estimate. The last enqueues also cover the newest jobs and those of each lane that
-- finished last; of a ring, only 100 lanes are read.
create or replace function pgbaton._job_types(queue_ids integer[], earlier timestamptz)
returns table (
    queue_id integer, job_type text, backlog bigint, earlier_backlog bigint, last_enqueued_at timestamptz,
    earlier_last_enqueued_at timestamptz, scheduled bigint, is_sampled boolean, lacks_tenants boolean
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    return query
    with counted as materialized (
        select (q.queue).id as queue_id, u.*
        from (select o as queue from pgbaton.queue as o where o.id = any (queue_ids) offset 0) as q
        cross join lateral pgbaton._unclaimed_by_type(
            q.queue, earlier, least(5000, greatest(200, 20000 / greatest(cardinality(queue_ids), 1)))
        ) as u
    ), cut as materialized (
        select distinct c.queue_id from counted as c where c.is_cut
    ), estimated as (
        select
            s.queue_id, l.job_type, sum(s.jobs) filter (where not k.is_scheduled)::bigint as backlog,
            sum(s.jobs) filter (
                where greatest(j.created_at, case when s.attempt = 0 then s.run_at end) <= earlier
            )::bigint as earlier_backlog,
            max(j.created_at) as last_at, max(j.created_at) filter (where j.created_at <= earlier) as earlier_at,
            sum(s.jobs) filter (where k.is_scheduled)::bigint as scheduled
        from pgbaton._sampled_spans() as s
        cross join lateral (select (s.state = 'pending' and s.run_at > v_now) is true) as k (is_scheduled)
        cross join lateral (select o.lane_id, o.created_at from pgbaton.job as o where o.id = s.lo offset 0) as j
        cross join lateral (select o.job_type from pgbaton.lane as o where o.id = j.lane_id offset 0) as l
        where exists (select from cut) and (s.queue_id in (select c.queue_id from cut as c)) is true
            and s.state in ('pending', 'waiting', 'retry', 'unknown_retry')
        group by s.queue_id, l.job_type
    ), latest as (
        select l.queue_id, l.job_type, j.created_at, m.lanes >= 100 as lacks_tenants
        from pgbaton.lane as l
        cross join lateral (
            select n.id, count(*) over () as lanes
            from (
                select l.id
                union all
                select o.id from pgbaton.lane as o where l.id < 0 and o.ring_id = l.id and (o.ring_id < 0) is true
                limit 100
            ) as n
        ) as m
        cross join (values (v_now), (earlier)) as t (until)
        cross join lateral (
            select o.hi from pgbaton.job_history as o where o.lane_id = m.id and o.finished_at <= t.until
            order by o.finished_at desc, o.lo desc
            limit case when l.id < 0 then 1 else 5 end
        ) as h
        cross join lateral (select o.created_at from pgbaton.job as o where o.id = h.hi offset 0) as j
        where l.queue_id = any (queue_ids) and l.tenant = ''
        union all
        select l.queue_id, l.job_type, j.created_at, false
        from (select o.lane_id, o.created_at from pgbaton.job as o order by o.id desc limit 1000) as j
        cross join lateral (select o.queue_id, o.job_type from pgbaton.lane as o where o.id = j.lane_id offset 0) as l
        where (l.queue_id in (select unnest(queue_ids))) is true
    )
    select
        t.queue_id, t.job_type, coalesce(max(t.backlog), 0), coalesce(max(t.earlier_backlog), 0), max(t.last_at),
        max(t.earlier_at), max(t.scheduled), t.queue_id in (select c.queue_id from cut as c),
        bool_or(t.lacks_tenants)
    from (
        select e.*, false as lacks_tenants from estimated as e
        union all
        select
            c.queue_id, c.job_type, c.backlog, c.earlier_backlog, c.last_enqueued_at, c.earlier_last_enqueued_at,
            c.scheduled, false
        from counted as c
        union all
        select
            l.queue_id, l.job_type, 0, 0, l.created_at, case when l.created_at <= earlier then l.created_at end,
            0, l.lacks_tenants
        from latest as l
    ) as t
    group by t.queue_id, t.job_type;
end;
$$;
