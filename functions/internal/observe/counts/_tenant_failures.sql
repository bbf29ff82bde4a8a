-- The counts of list_tenants(with_failures => true) for these tenants, in no order.
-- Reads max_rows of the queue in each state, and claimable rows of each tenant up to four times that in all.
-- Only claimable jobs can be read by tenant. An index that found the others by lane would slow every write of a span.
create or replace function pgbaton._tenant_failures(queue pgbaton.queue, tenants text[], max_rows integer)
returns table (name text, retrying bigint, failed bigint, snoozed bigint, lower_bounds text[])
language plpgsql stable
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_watermark();
    v_max_ready constant integer := least(max_rows, 4 * max_rows / nullif(cardinality(tenants), 0));
begin
    return query
    with spans as not materialized (
        select 'ready' as source, r.lane_id, r.state, r.attempt, r.hi - r.lo + 1 as jobs, null::pgbaton.span as span
        from unnest(tenants) as t (tenant)
        cross join lateral (
            select c.* from pgbaton._tenant_lanes(queue.id, t.tenant) as l (id)
            cross join lateral pgbaton._tenant_lane_head(l.id, v_event_floor) as h
            cross join lateral (
                select k.* from pgbaton.claimable_span as k where k.lane_id = l.id and k.position >= h.head
                offset 0
            ) as c
            limit v_max_ready
        ) as r
        union all
        select
            d.state::text, d.lane_id, d.state, d.attempt, d.hi - d.lo + 1,
            case when d.state = 'retry' and d.extra_attempts is not null then d end  -- released, so perhaps snoozed
        from pgbaton._delayed_spans(queue.id, '{retry,unknown_retry}', max_rows) as d
        union all
        (
            select 'failed', f.lane_id, f.state, f.attempt, f.hi - f.lo + 1, null from only pgbaton.span as f
            where f.state = 'failed' and not f.ready and f.run_at is null and f.queue_id = (queue).id
            order by f.run_at desc, f.queue_id desc, f.changed_at desc, f.lo desc
            limit max_rows
        )
    ), lanes as materialized (
        select
            (select n.tenant from pgbaton.lane as n where n.id = s.lane_id) as tenant, s.source, count(*) as spans,
            sum(s.jobs) filter (where s.state in ('retry', 'unknown_retry') and s.attempt > 0) as retrying,
            sum(s.jobs) filter (where s.state = 'failed') as failed,
            array_agg(s.span) filter (where (s.span).lo is not null) as released
        from spans as s
        group by s.lane_id, s.source
    ), cut as materialized (
        select array(
            select l.source from lanes as l where l.source <> 'ready'
            group by l.source
            having sum(l.spans) = max_rows
        ) as sources
    ), counts as (
        select t.tenant, null as ready, null as retrying, null as failed, null as snoozed
        from unnest(tenants) as t (tenant)
        union all
        select l.tenant, case when l.source = 'ready' then l.spans end, l.retrying, l.failed, (
            select sum(r.hi - r.lo + 1) from unnest(l.released) as r
            cross join lateral pgbaton._time_hold(r.lo, r, v_now) as h
            where h.hold = 'snooze'
        )
        from lanes as l
        where l.tenant in (select unnest(tenants))
    )
    select
        c.tenant collate "default", coalesce(sum(c.retrying), 0)::bigint, coalesce(sum(c.failed), 0)::bigint,
        coalesce(sum(c.snoozed), 0)::bigint, array_remove(array[
            case when u.sources && '{ready,retry,unknown_retry}' or sum(c.ready) = v_max_ready then 'retrying' end,
            case when 'failed' = any (u.sources) then 'failed' end,
            case when 'retry' = any (u.sources) then 'snoozed' end
        ], null)
    from counts as c
    cross join cut as u
    group by c.tenant, u.sources;
end;
$$;
