-- _scan_starts for the given lanes.
create or replace function pgbaton._starts_of_lanes(lanes pgbaton.lane[], plain_ids integer[], unsettled_from bigint)
returns pgbaton.lanes
language plpgsql volatile
as $$
declare
    v_lanes pgbaton.lanes;
begin
    select
        array_agg(f.id), array_agg(f.priority),
        array_agg(coalesce(plain_ids[width_bucket(f.queue_id, plain_ids)] = f.queue_id, false)), array_agg(f.watermark),
        array_agg(least(f.watermark, case when unsettled_from is not null then (
            select min(r.position) from pgbaton.rewind as r where r.lane_id = f.id and r.id >= unsettled_from
        ) end))
    into v_lanes.lane_ids, v_lanes.priorities, v_lanes.are_plain, v_lanes.watermarks, v_lanes.starts
    from (
        select l.id, l.priority, l.queue_id, coalesce(case
            when l.has_watermark then (select w.value from pgbaton._newest_watermark('lane', l.id) as w)
        end, 0) as watermark
        from unnest(lanes) as l
        offset 0
    ) as f;
    return v_lanes;
end;
$$;
