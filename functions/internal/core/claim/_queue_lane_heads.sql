-- _lane_heads for all lanes of one queue: the first max_lanes that have a claimable job. If more tenants than that have
-- one, it chooses among those whose turns come next.
create or replace function pgbaton._queue_lane_heads(queue_id integer, policy pgbaton.queue_policy, max_lanes integer)
returns pgbaton.lanes
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_lanes pgbaton.lanes := pgbaton._scan_starts(
        array[queue_id], case policy when 'standard' then array[queue_id] end, v_event_floor
    );
begin
    if pgbaton._has_tenant_lanes(v_lanes.lane_ids) then
        v_lanes := pgbaton._open_lanes(v_lanes, '{}', max_lanes, with_held => true);
        select
            v_lanes.lane_ids || array_agg(u.id), v_lanes.priorities || array_agg(l.priority),
            v_lanes.are_plain || array_agg(policy = 'standard'), v_lanes.watermarks || array_agg(h.watermark),
            v_lanes.starts || array_agg(h.head)
        into v_lanes.lane_ids, v_lanes.priorities, v_lanes.are_plain, v_lanes.watermarks, v_lanes.starts
        from (
            select pgbaton._lanes_without_turns(queue_id, max_lanes) except select unnest(v_lanes.lane_ids)
        ) as u (id)
        cross join lateral (select n.priority from pgbaton.lane as n where n.id = u.id offset 0) as l
        cross join lateral pgbaton._tenant_lane_head(u.id, v_event_floor) as h
        where h.head is not null;
    end if;
    return pgbaton._lane_heads(v_lanes, max_lanes);
end;
$$;
