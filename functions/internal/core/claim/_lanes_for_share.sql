-- The first of these lanes of a tenant that together have the wanted jobs, for one call of _pick_from_lanes. Their
-- priorities make it keep this order. The other results are those of _pick_for_tenant. Locks nothing.
create or replace function pgbaton._lanes_for_share(
    lane_ids integer[], is_plain boolean, wanted integer, event_floor bigint, out lanes pgbaton.lanes,
    out lanes_read integer, out empty_ids integer[], out short_ids integer[]
)
language plpgsql stable
as $$
declare
    v_lane_id integer;
    v_lane record;
begin
    lanes_read := 0;
    empty_ids := '{}';
    short_ids := '{}';
    foreach v_lane_id in array lane_ids loop
        exit when wanted <= 0;
        lanes_read := lanes_read + 1;
        select h.*, (
            select coalesce(sum(c.size), 0) from (
                select s.hi - s.lo + 1 as size from pgbaton.claimable_span as s
                where s.lane_id = v_lane_id and s.position >= h.head
                limit wanted
            ) as c
        ) as jobs
        into v_lane
        from pgbaton._tenant_lane_head(v_lane_id, event_floor) as h;
        if v_lane.head is null and v_lane.start = v_lane.watermark then
            empty_ids := empty_ids || v_lane_id;
            continue;
        end if;
        lanes := row(
            lanes.lane_ids || v_lane_id, lanes.priorities || -lanes_read, lanes.are_plain || is_plain,
            lanes.watermarks || v_lane.watermark, lanes.starts || v_lane.start, null
        );
        wanted := wanted - v_lane.jobs;
        if wanted > 0 then
            short_ids := short_ids || v_lane_id;
        end if;
    end loop;
end;
$$;
