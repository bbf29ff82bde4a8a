-- Reads the lanes and rings that match a filter once, and locks nothing. The arguments are those of _scan_starts.
-- lanes: those with a claimable job, whatever their limits, and all rings of each group with a turn, since a tenant's
-- job types are claimed together. ids: their queues. Both are null if there is no work.
-- has_joint_turns: one of these groups may have a joint turn; null without such groups.
create or replace function pgbaton._ready_lanes(
    queue_ids integer[], plain_ids integer[], filter pgbaton.worker_filter,
    out lanes pgbaton.lanes, out ids integer[], out has_joint_turns boolean
)
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_ring_tags text[] := filter.tags;
    v_ring_ids integer[];
    v_row record;
begin
    if filter.tags <> '{}' then
        v_ring_tags := array_remove(filter.tags, 'tenant:' || pgbaton._tenant_of(filter.tags));
    end if;
    if v_event_floor is null
        and (cardinality(filter.job_types) > 128 or pg_column_size(filter.types_by_queue) > 8192) is not true
    then
        -- Fast path: one statement that builds no arrays of empty lanes. It searches job_types for each lane, but
        -- types_by_queue only for those with work, so it suits longer filters than _is_long_filter allows.
        for v_row in
            select l.id, l.queue_id, l.priority, l.job_type, l.tags, l.start from (
                select n.id, n.queue_id, n.priority, n.job_type, n.tags, coalesce(case
                    when n.has_watermark then (select w.value from pgbaton._newest_watermark('lane', n.id) as w)
                end, 0) as start
                from pgbaton.lane as n
                where n.queue_id = any (queue_ids) and n.tenant = ''
                    and (filter.job_types is null or n.job_type = any (filter.job_types)) and n.tags @> v_ring_tags
                offset 0
            ) as l
            where pgbaton._is_tenant_lane(l.id) or case when l.queue_id = any (plain_ids) then (
                select s.position from pgbaton.ready_span as s
                where s.lane_id = l.id and s.position >= l.start
                order by s.lane_id, s.position
                limit 1
            ) else (
                select s.position from only pgbaton.span as s
                where s.lane_id = l.id and s.ready and s.position >= l.start
                order by s.lane_id, s.position
                limit 1
            ) end is not null
        loop
            continue when not pgbaton._lane_matches(
                v_row.queue_id, v_row.job_type, '{}', null, filter.types_by_queue, '{}'
            );
            if pgbaton._is_tenant_lane(v_row.id) then
                v_ring_ids := v_ring_ids || v_row.id;
            elsif v_row.tags @> filter.tags then
                ids := ids || v_row.queue_id;
                lanes := row(
                    lanes.lane_ids || v_row.id, lanes.priorities || v_row.priority,
                    lanes.are_plain || (v_row.queue_id = any (plain_ids) is true), lanes.watermarks || v_row.start,
                    lanes.starts || v_row.start, null::bigint[]
                );
            end if;
        end loop;
    else
        lanes := pgbaton._scan_starts(queue_ids, plain_ids, v_event_floor, filter);
        if pgbaton._has_tenant_lanes(lanes.lane_ids) then
            v_ring_ids := lanes.lane_ids;
        end if;
        lanes := pgbaton._lane_heads(lanes, null);
        if lanes.lane_ids is not null then
            lanes.heads := null;
            ids := array(select l.queue_id from pgbaton.lane as l where l.id = any (lanes.lane_ids));
        end if;
    end if;
    if v_ring_ids is not null then
        for v_row in
            select g.*, array[cardinality(g.ring_ids)] as size, j.is_joint from pgbaton._ring_groups(v_ring_ids) as g
            left join lateral (
                select true as is_joint from pgbaton._joint_turns(g.queue_id, g.priority) as n
                where n.ring_ids && g.ring_ids
                limit 1
            ) as j on true
            where j.is_joint or exists (
                select from unnest(g.ring_ids) as r (id) cross join lateral pgbaton._ring_turns(r.id, '{}') as t
                offset 0
            )
        loop
            if filter.tags <> '{}' then  -- they may name a tenant
                continue when not exists (select from pgbaton._next_turns(
                    v_row.queue_id, v_row.priority, v_row.ring_ids, v_row.ring_ids, filter.tags, '{}', 0, 1
                ));
            end if;
            has_joint_turns := coalesce(v_row.is_joint, has_joint_turns, false);
            ids := ids || v_row.queue_id;
            lanes := row(
                lanes.lane_ids || v_row.ring_ids, lanes.priorities || array_fill(v_row.priority, v_row.size),
                lanes.are_plain || array_fill(v_row.queue_id = any (plain_ids) is true, v_row.size),
                lanes.watermarks || array_fill(0::bigint, v_row.size),
                lanes.starts || array_fill(0::bigint, v_row.size), null::bigint[]
            );
        end loop;
    end if;
    if cardinality(ids) > 1 then
        ids := array(select distinct unnest(ids));
    end if;
end;
$$;
