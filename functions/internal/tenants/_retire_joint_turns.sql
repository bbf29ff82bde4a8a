-- Deletes the joint turns that the tenant of this lane has in its priority, when it seems unable to start a job. At
-- max_running it needs none, since each job that ends adds one. Otherwise this returns their lanes, for _retire_turns.
create or replace function pgbaton._retire_joint_turns(lane_id integer)
returns table (id integer, ring_id integer)
language plpgsql volatile
as $$
declare
    v_lane pgbaton.lane;
    v_turns pgbaton.joint_turn[];
    v_capacity record;
begin
    select l.* into v_lane from pgbaton.lane as l where l.id = lane_id;
    v_turns := array(
        select t from pgbaton._take_joint_turns(v_lane.queue_id, v_lane.priority, array(
            select j.position from pgbaton._joint_turns_of(v_lane.queue_id, v_lane.tenant, v_lane.priority) as j
        )) as t
    );
    -- The lock keeps the limit in force. The capacity is read last, so it counts the jobs whose end added these turns.
    if pg_try_advisory_xact_lock_shared(pgbaton._advisory_class('queue limits'), v_lane.queue_id) then
        v_capacity := pgbaton._tenant_capacity(v_lane.queue_id, v_lane.tenant, pgbaton._now());
        if v_capacity.held_by = 'max_running' and (v_capacity.usage).early_tokens = '{}' then
            return;
        end if;
    end if;
    return query
    select distinct u.id, u.ring_id from unnest(v_turns) as t
    cross join lateral unnest(t.lane_ids, t.ring_ids) as u (id, ring_id);
end;
$$;
