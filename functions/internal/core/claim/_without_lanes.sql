-- The result of _scan_starts without these lanes and rings.
create or replace function pgbaton._without_lanes(inout lanes pgbaton.lanes, lane_ids integer[])
language plpgsql immutable
as $$
begin
    select
        array_agg(l.id), array_agg(l.priority), array_agg(l.is_plain), array_agg(l.watermark), array_agg(l.start)
    into lanes.lane_ids, lanes.priorities, lanes.are_plain, lanes.watermarks, lanes.starts
    from unnest(lanes.lane_ids, lanes.priorities, lanes.are_plain, lanes.watermarks, lanes.starts)
        as l (id, priority, is_plain, watermark, start)
    where l.id <> all (_without_lanes.lane_ids);
end;
$$;
