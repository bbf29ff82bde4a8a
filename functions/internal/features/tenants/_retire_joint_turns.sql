-- Deletes the joint turns that the tenant of this lane has in its priority, when it seems unable to start a job.
-- Returns their lanes, for _retire_turns.
create or replace function pgbaton._retire_joint_turns(lane_id integer)
returns table (id integer, ring_id integer)
language plpgsql volatile
as $$
declare
    v_lane pgbaton.lane;
begin
    select l.* into v_lane from pgbaton.lane as l where l.id = lane_id;
    return query
    select distinct u.id, u.ring_id from pgbaton._take_joint_turns(v_lane.queue_id, v_lane.priority, array(
        select j.position from pgbaton._joint_turns_of(v_lane.queue_id, v_lane.tenant, v_lane.priority) as j
    )) as t
    cross join lateral unnest(t.lane_ids, t.ring_ids) as u (id, ring_id);
end;
$$;
