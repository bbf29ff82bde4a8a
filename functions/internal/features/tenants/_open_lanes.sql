-- Adds to the result of _scan_starts, for each ring, the lanes of its first max_lanes turns (null: all) that have a
-- claimable job, and as many from joint turns. tags: those that the worker requires. with_held: also if the tenant is
-- paused or at a limit.
create or replace function pgbaton._open_lanes(
    inout lanes pgbaton.lanes, tags text[], max_lanes integer, with_held boolean default false
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_takes_all constant boolean := with_held or not pgbaton._has_timed_pauses_or_tenant_limits();
begin
    select
        lanes.lane_ids || array_agg(o.lane_id), lanes.priorities || array_agg(o.priority),
        lanes.are_plain || array_agg(o.is_plain), lanes.watermarks || array_agg(o.watermark),
        lanes.starts || array_agg(o.head)
    into lanes.lane_ids, lanes.priorities, lanes.are_plain, lanes.watermarks, lanes.starts
    from (
        select distinct on (t.lane_id)
            t.*, g.priority, lanes.are_plain[array_position(lanes.lane_ids, g.ring_ids[1])] as is_plain
        from pgbaton._ring_groups(lanes.lane_ids) as g
        cross join lateral (
            select f.* from unnest(g.ring_ids) as r (id)
            cross join lateral (
                select d.lane_id, h.watermark, h.head from pgbaton._ring_turns(r.id, tags) as d
                cross join lateral pgbaton._tenant_lane_head(d.lane_id, v_event_floor) as h
                where not exists (  -- each lane once
                    select from pgbaton.turn as n where n.lane_id = d.lane_id and n.position > d.position
                    order by n.lane_id, n.position
                    limit 1 offset 0
                ) and case when h.head is null then false when v_takes_all then true else (
                    select pgbaton._is_tenant_open(l.queue_id, l.tenant, v_now)
                    from pgbaton.lane as l where l.id = d.lane_id
                ) end
                limit max_lanes
            ) as f
            union all
            (
                select l.lane_id, h.watermark, h.head from pgbaton._joint_turns(g.queue_id, g.priority) as j
                cross join lateral pgbaton._joint_lanes(j, g.ring_ids, tags) as l
                cross join lateral pgbaton._tenant_lane_head(l.lane_id, v_event_floor) as h
                where h.head is not null and j.ring_ids && g.ring_ids
                    and (v_takes_all or pgbaton._is_tenant_open(j.queue_id, j.tenant, v_now))
                limit max_lanes::bigint * cardinality(g.ring_ids)
            )
        ) as t
    ) as o;
end;
$$;
