-- How many jobs of a queue could start now if there were enough workers, up to most. It goes through the tenants until
-- it has found that many. running: the result of _running_per_tenant.
create or replace function pgbaton._count_startable(queue pgbaton.queue, most integer, running jsonb)
returns bigint
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_has_key_rate boolean := false;
    v_room bigint := most;
    v_lanes pgbaton.lanes;
    v_due jsonb;  -- by tenant
    v_jobs bigint;
begin
    if queue.is_paused or exists (select from pgbaton._paused_until((queue).id, '', v_now)) then
        return 0;
    elsif queue.is_limited then
        select least(min(a.free), most) into v_room from pgbaton._allowances(queue.id, '', v_now) as a;
        if v_room = 0 then
            return 0;
        end if;
        v_has_key_rate := exists (
            select from pgbaton.queue_limit as l where l.queue_id = (queue).id and l.kind in ('key_rate', 'key_burst')
        );
    end if;
    v_due := pgbaton._due_jobs_by_tenant(queue.id, most, v_has_key_rate, v_now);
    v_lanes := pgbaton._scan_starts(array[queue.id], null, v_event_floor);
    select coalesce((v_due -> '')::bigint, 0) + coalesce(sum(c.jobs), 0) into v_jobs
    from (
        select s.jobs from unnest(v_lanes.lane_ids, v_lanes.starts) as l (id, start)
        cross join lateral pgbaton._startable_span_sizes(l.id, l.start, v_has_key_rate) as s
        limit v_room
    ) as c;
    if v_jobs >= v_room or not coalesce(pgbaton._has_tenant_lanes(v_lanes.lane_ids), false) then
        return least(v_jobs, v_room);
    end if;

    -- A tenant that is in none of these lists is held, or has no claimable job.
    with recursive tenants as (
        select n.tenant from (
            select (select l.tenant from pgbaton.lane as l where l.id = t.lane_id) as tenant
            from unnest(v_lanes.lane_ids) as r (id)
            cross join lateral pgbaton._ring_turns(r.id, '{}') as t
            union all
            select j.tenant from pgbaton._ring_groups(v_lanes.lane_ids) as g
            cross join lateral pgbaton._joint_turns(g.queue_id, g.priority) as j
            union all
            select (select l.tenant from pgbaton.lane as l where l.id = d.lane_id) from pgbaton.deferred_turn as d
            where d.queue_id = (queue).id and d.due_at <= v_now
            union all
            select d.tenant from jsonb_object_keys(v_due - '') as d (tenant)
        ) as n
        union  -- unlike distinct, a recursive union never reads ahead
        select t.tenant from tenants as t where false
    ), totals as materialized (
        select v_jobs + sum(c.jobs) over (rows unbounded preceding) as jobs
        from tenants as t
        cross join lateral (
            select least(a.free, v_room) as free
            from pgbaton._tenant_allowance((queue).id, t.tenant, running, v_now) as a
            offset 0
        ) as a
        cross join lateral (
            select least(a.free, coalesce((v_due -> t.tenant)::bigint, 0) + coalesce(sum(f.jobs), 0))::integer as jobs
            from (
                select s.jobs from pgbaton._tenant_lanes((queue).id, t.tenant) as l (id)
                cross join lateral pgbaton._tenant_lane_head(l.id, v_event_floor) as h
                cross join lateral pgbaton._startable_span_sizes(l.id, h.start, v_has_key_rate) as s
                limit a.free
            ) as f
        ) as c
    )
    select coalesce(
        (select v_room from totals as t where t.jobs >= v_room limit 1), (select max(t.jobs) from totals as t), v_jobs
    ) into v_jobs;
    return v_jobs;
end;
$$;
