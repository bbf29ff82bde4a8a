-- The lanes and rings of a claim that must let the next job of another lane go first: they come after it, and share
-- with it a limit that batch_size jobs could use up. Null if there are none.
-- is_queue_limit: the queue's own limits are among those, so that its other tenants come after that job too.
-- place: that job's, from _next_in_line. waiting: the idle workers with other filters than the claim's. Under a
-- tenant's limit, the lane that has waited longest for a start comes first.
-- yielded: the lanes that the claim already leaves alone.
create or replace function pgbaton._lanes_behind(
    lane pgbaton.lane, place bigint, filter pgbaton.worker_filter, batch_size integer,
    waiting pgbaton.sleeper[], yielded integer[], out lane_ids integer[], out is_queue_limit boolean
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_queue constant record := pgbaton._queues_with_capacity(
        array[lane.queue_id], array[lane.queue_id], batch_size + 1
    );
    v_tenant record;
    v_ahead_ids integer[];
    v_own pgbaton.lanes;
begin
    if v_queue.open_ids = '{}' then
        return;
    end if;
    is_queue_limit := exists (
        select from unnest(v_queue.free) as p group by p.kind having sum(p.units - p.used) <= batch_size
    );
    if lane.ring_id is not null then
        v_tenant := pgbaton._read_capacity(lane.queue_id, lane.tenant, v_now, reads_lanes => true);
        if v_tenant.jobs <= batch_size then
            v_ahead_ids := (v_tenant.usage).lane_ids[:array_position((v_tenant.usage).lane_ids, lane.id) - 1];
            select array_agg(l.id) into lane_ids from pgbaton.lane as l
            where l.queue_id = lane.queue_id and l.tenant = lane.tenant and case
                when l.priority > lane.priority or l.priority = lane.priority and l.id = any (v_ahead_ids) then false
                when pgbaton._lane_matches(
                    l.queue_id, l.job_type, l.tags, filter.job_types, filter.types_by_queue, filter.tags
                ) then pgbaton._has_head(l.id, v_event_floor)
            end;
            -- A job that waits for another of its tenant is not next in its queue. Otherwise workers could yield to
            -- each other.
            if is_queue_limit then
                is_queue_limit := not pgbaton._is_behind_in_tenant(lane, v_ahead_ids, filter, waiting);
            end if;
        end if;
    end if;
    if is_queue_limit then
        v_own := pgbaton._scan_starts(array[lane.queue_id], null, null, filter);
        yielded := yielded || lane_ids;
        -- The turn of a lane that the claim leaves alone does not put its ring ahead, since a later one is served.
        select lane_ids || array_agg(l.id) into lane_ids
        from unnest(v_own.lane_ids, v_own.priorities) as l (id, priority)
        cross join lateral (
            select bool_and(n.place > _lanes_behind.place or (n.lane_id = any (yielded)) is true) as is_behind
            from pgbaton._next_in_line(
                l.id, filter.tags, case when yielded is null then 1 else 8 end, v_event_floor, v_now
            ) as n
            having count(*) > 0
        ) as r
        where l.priority < lane.priority or l.priority = lane.priority and r.is_behind;
    end if;
end;
$$;
