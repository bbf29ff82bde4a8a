-- The lanes of these queues that match a filter, or null if one of them has a claimable job, locked or not.
-- Also null if a queue has a ring, since the jobs of tenants start only in turns.
-- It costs half as much as _has_ready_job, because it ignores cohorts and the order of lanes.
create or replace function pgbaton._lanes_if_empty(queue_ids integer[], filter pgbaton.worker_filter)
returns integer[]
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_lane record;
    v_lane_ids integer[];
    v_lanes pgbaton.lanes;
begin
    if pgbaton._is_long_filter(filter.job_types, filter.types_by_queue) then
        v_lanes := pgbaton._scan_starts(queue_ids, null, v_event_floor, filter);
        perform from pgbaton.lane as l
        where l.queue_id = any (queue_ids) and l.tenant = '' and pgbaton._is_tenant_lane(l.id) is true
        union all
        select from unnest(v_lanes.lane_ids, v_lanes.starts) as l (id, start)
        where exists (select from pgbaton.claimable_span as s where s.lane_id = l.id and s.position >= l.start offset 0)
        limit 1;
        return case when not found then v_lanes.lane_ids end;
    end if;
    for v_lane in
        select l.id, exists (
            select from pgbaton.claimable_span as s where s.lane_id = l.id and s.position >= coalesce(w.value, 0)
            offset 0
        ) as has_work
        from pgbaton.lane as l
        left join lateral pgbaton._newest_watermark('lane', l.id) as w on true
        where l.queue_id = any (queue_ids) and l.tenant = '' and (
            pgbaton._is_tenant_lane(l.id)
            or pgbaton._lane_matches(
                l.queue_id, l.job_type, l.tags, filter.job_types, filter.types_by_queue, filter.tags
            )
        )
    loop
        if v_lane.has_work or pgbaton._is_tenant_lane(v_lane.id) then
            return null;
        end if;
        v_lane_ids := v_lane_ids || v_lane.id;
    end loop;
    if v_event_floor is null then
        return v_lane_ids;
    end if;
    -- A rewind points to a job behind the watermark.
    perform from pgbaton.rewind as r
    where r.lane_id = any (v_lane_ids) and r.id >= v_event_floor and exists (
        select from pgbaton.claimable_span as s where s.lane_id = r.lane_id and s.position >= r.position
        offset 0
    )
    limit 1;
    return case when not found then v_lane_ids end;
end;
$$;
