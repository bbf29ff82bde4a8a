-- Stores detached, unclaimed spans of one queue in the lanes of this priority. They keep their positions and their
-- tenants. Raises PB010 if that needs more lanes than the queue allows.
create or replace function pgbaton._set_span_priority(queue pgbaton.queue, spans pgbaton.span[], priority integer)
returns void
language plpgsql volatile
as $$
declare
    v_lane record;
    v_old_lanes integer[];
    v_new_lanes integer[];
begin
    for v_lane in
        select l.id, l.job_type, l.tags from pgbaton.lane as l
        where l.id = any (array(select s.lane_id from unnest(spans) as s))
        order by l.id
    loop
        queue.has_tenants := pgbaton._is_tenant_lane(v_lane.id);  -- as when the jobs were enqueued
        v_old_lanes := v_old_lanes || v_lane.id;
        v_new_lanes := v_new_lanes || pgbaton._lane_id(queue, priority, v_lane.job_type, v_lane.tags);
    end loop;
    perform pgbaton._change_lanes(spans, v_old_lanes, v_new_lanes);
end;
$$;
