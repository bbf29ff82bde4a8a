-- The lanes and rings of a claim that must let the next job of another lane go first: they come after it, and share
-- with it a limit that batch_size jobs could use up. Null if there are none.
-- is_queue_limit: the queue's own limits are among those, so that its other tenants come after that job too.
-- place: that job's, from _next_in_line. job_types, types_by_queue and tags: the filter of the claim.
create or replace function pgbaton._lanes_behind(
    lane pgbaton.lane, place bigint, job_types text[], types_by_queue jsonb, tags text[], batch_size integer,
    out lane_ids integer[], out is_queue_limit boolean
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_queue constant record := pgbaton._queues_with_capacity(
        array[lane.queue_id], array[lane.queue_id], batch_size + 1
    );
    v_own pgbaton.lanes;
begin
    if v_queue.open_ids = '{}' then
        return;
    end if;
    is_queue_limit := exists (
        select from unnest(v_queue.free) as p group by p.kind having sum(p.units - p.used) <= batch_size
    );
    if is_queue_limit then
        v_own := pgbaton._lane_starts(array[lane.queue_id], null, job_types, tags, null, types_by_queue);
        select array_agg(l.id) into lane_ids
        from unnest(v_own.lane_ids, v_own.priorities) as l (id, priority)
        cross join lateral pgbaton._next_in_line(l.id, _lanes_behind.tags, 1, v_event_floor, v_now) as n
        where l.priority < lane.priority or l.priority = lane.priority and n.place > _lanes_behind.place;
    end if;
    if lane.ring_id is not null and (pgbaton._tenant_capacity(lane.queue_id, lane.tenant, v_now)).jobs <= batch_size
    then
        select lane_ids || array_agg(l.id) into lane_ids
        from pgbaton._tenant_lanes(lane.queue_id, lane.tenant) as t (id)
        cross join lateral (select n.* from pgbaton.lane as n where n.id = t.id offset 0) as l
        where case
            when l.priority > lane.priority or not pgbaton._lane_matches(
                l.queue_id, l.job_type, l.tags, job_types, types_by_queue, _lanes_behind.tags
            ) then false
            when l.priority = lane.priority and exists (
                select from pgbaton.turn as n
                where n.lane_id = l.id and n.position < place
                    and n.position >= (select s.start from pgbaton._ring_start(l.ring_id) as s)
            ) then false
            else pgbaton._has_head(l.id, v_event_floor)
        end;
    end if;
end;
$$;
