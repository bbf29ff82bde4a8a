-- Reads the lanes and rings that match a filter once, and locks nothing. The arguments are those of _lane_starts.
-- ids: the queues with a claimable job or a turn, whatever their limits, and null if there are none. names: theirs.
-- types: the job types of those jobs; null if there is a turn, since a tenant's types must be claimed together.
create or replace function pgbaton._queues_with_work(
    queue_ids integer[], plain_ids integer[], job_types text[], types_by_queue jsonb, tags text[],
    out ids integer[], out names text[], out types text[]
)
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_ring_tags constant text[] := case
        when tags = '{}' then tags else array_remove(tags, 'tenant:' || pgbaton._tenant_of(tags))
    end;
    v_lanes pgbaton.lanes;
    v_found integer[];  -- the lanes that have a claimable job, and the rings
begin
    if v_event_floor is null and pgbaton._is_long_filter(job_types, types_by_queue) is not true then
        -- Fast path: one statement that builds no arrays of empty lanes.
        v_found := array(
            select l.id from pgbaton.lane as l
            cross join lateral (
                select coalesce(case
                    when l.has_watermark then (select w.value from pgbaton._newest_watermark('lane', l.id) as w)
                end, 0) as start
            ) as w
            where l.queue_id = any (queue_ids) and l.tenant = '' and (job_types is null or l.job_type = any (job_types))
                and case
                    when pgbaton._is_tenant_lane(l.id)
                        then pgbaton._lane_matches(l.queue_id, l.job_type, l.tags, null, types_by_queue, v_ring_tags)
                    when case when l.queue_id = any (plain_ids) then (
                        select s.position from pgbaton.ready_span as s
                        where s.lane_id = l.id and s.position >= w.start
                        order by s.lane_id, s.position
                        limit 1
                    ) else (
                        select s.position from only pgbaton.span as s
                        where s.lane_id = l.id and s.ready and s.position >= w.start
                        order by s.lane_id, s.position
                        limit 1
                    ) end is not null then pgbaton._lane_matches(
                        l.queue_id, l.job_type, l.tags, null, types_by_queue, _queues_with_work.tags
                    )
                end
        );
    else
        v_lanes := pgbaton._lane_starts(queue_ids, plain_ids, job_types, tags, v_event_floor, types_by_queue);
        v_found := (pgbaton._lane_heads(v_lanes, null)).lane_ids
            || array(select l.id from unnest(v_lanes.lane_ids) as l (id) where pgbaton._is_tenant_lane(l.id));
    end if;
    if 0 < any (v_found) then
        select array_agg(l.queue_id), array_agg(l.job_type) into ids, types
        from pgbaton.lane as l where l.id = any (v_found) and pgbaton._is_common_lane(l.id);
    end if;
    if pgbaton._has_tenant_lanes(v_found) then
        select ids || array_agg(g.queue_id), case when count(*) = 0 then types end into ids, types
        from pgbaton._ring_groups(v_found) as g
        where exists (
            select from pgbaton._next_turns(g.queue_id, g.priority, g.ring_ids, g.ring_ids, tags, '{}', 0, 1)
            offset 0
        );
    end if;
    if ids is not null then
        select array_agg(q.id), array_agg(q.name) into ids, names from pgbaton.queue as q where q.id = any (ids);
    end if;
end;
$$;
