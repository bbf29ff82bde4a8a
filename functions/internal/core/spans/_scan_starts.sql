-- The lanes of these queues that match a filter, each with the position where its scan starts: its watermark, or a
-- lower rewind. Reads no spans, so heads stays null. The lanes of tenants are represented by their rings.
-- plain_ids: the standard queues among queue_ids, sorted. unsettled_from: the result of _event_floor.
-- filter: null for all jobs. Its queue_names are ignored.
create or replace function pgbaton._scan_starts(
    queue_ids integer[], plain_ids integer[], unsettled_from bigint, filter pgbaton.worker_filter default null
)
returns pgbaton.lanes
language plpgsql volatile
as $$
declare
    v_tags constant text[] := coalesce(filter.tags, '{}');
    v_ring_tags constant text[] := case
        when v_tags = '{}' then v_tags else array_remove(v_tags, 'tenant:' || pgbaton._tenant_of(v_tags))
    end;
    v_lanes pgbaton.lanes;
begin
    if pgbaton._is_long_filter(filter.job_types, filter.types_by_queue) then
        return pgbaton._starts_of_lanes(
            pgbaton._filter_lanes(queue_ids, filter.job_types, filter.types_by_queue, v_tags), plain_ids, unsettled_from
        );
    end if;
    -- The same in one statement, which is cheaper for a short filter.
    select
        array_agg(f.lane_id), array_agg(f.priority), array_agg(f.is_plain), array_agg(f.watermark)
    into v_lanes.lane_ids, v_lanes.priorities, v_lanes.are_plain, v_lanes.watermarks
    from (
        select
            l.id as lane_id, l.priority,
            coalesce(plain_ids[width_bucket(l.queue_id, plain_ids)] = l.queue_id, false) as is_plain,
            case
                when l.has_watermark
                    then coalesce((select w.value from pgbaton._newest_watermark('lane', l.id) as w), 0)
                else 0
            end as watermark
        from pgbaton.lane as l
        where l.queue_id = any (queue_ids) and l.tenant = '' and pgbaton._lane_matches(
            l.queue_id, l.job_type, l.tags, filter.job_types, filter.types_by_queue,
            case when pgbaton._is_tenant_lane(l.id) then v_ring_tags else v_tags end
        )
        offset 0
    ) as f;
    if unsettled_from is null then  -- there are no rewinds to read
        v_lanes.starts := v_lanes.watermarks;
    else
        select array_agg(least(l.watermark, (
            select min(r.position) from pgbaton.rewind as r
            where r.lane_id = l.lane_id and r.id >= unsettled_from
        )) order by l.ordinal)
        into v_lanes.starts
        from unnest(v_lanes.lane_ids, v_lanes.watermarks) with ordinality as l (lane_id, watermark, ordinal);
    end if;
    return v_lanes;
end;
$$;
