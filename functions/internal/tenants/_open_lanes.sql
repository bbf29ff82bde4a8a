-- Adds to the result of _lane_starts, for each ring, the lanes of its first max_lanes turns (null: all) that have a
-- claimable job. tags: those that the worker requires. with_held: also if the tenant is paused or at a limit.
create or replace function pgbaton._open_lanes(
    inout lanes pgbaton.lanes, tags text[], max_lanes integer, with_held boolean default false
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_takes_all constant boolean := with_held or not pgbaton._has_holds();
begin
    select
        lanes.lane_ids || array_agg(t.lane_id), lanes.priorities || array_agg(r.priority),
        lanes.are_plain || array_agg(r.is_plain), lanes.watermarks || array_agg(t.watermark),
        lanes.starts || array_agg(t.head)
    into lanes.lane_ids, lanes.priorities, lanes.are_plain, lanes.watermarks, lanes.starts
    from unnest(lanes.lane_ids, lanes.priorities, lanes.are_plain) as r (id, priority, is_plain)
    cross join lateral (
        select d.lane_id, h.watermark, h.head from pgbaton._ring_turns(r.id, tags) as d
        cross join lateral pgbaton._tenant_lane_head(d.lane_id, v_event_floor) as h
        where not exists (  -- each lane once
            select from pgbaton.turn as n where n.lane_id = d.lane_id and n.position > d.position
            order by n.lane_id, n.position
            limit 1 offset 0
        ) and case when h.head is null then false when v_takes_all then true else (
            select (pgbaton._tenant_capacity(l.queue_id, l.tenant, v_now)).held_by is null
            from pgbaton.lane as l where l.id = d.lane_id
        ) end
        limit max_lanes
    ) as t
    where r.id < 0;
end;
$$;
