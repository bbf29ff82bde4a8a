-- Deletes those of the first joint turns of these rings whose lanes have no claimable job.
create or replace function pgbaton._drop_empty_joint_turns(ring_ids integer[], most integer)
returns void
language plpgsql volatile
as $$
declare
    v_turn pgbaton.joint_turn;
begin
    for v_turn in
        select j.* from pgbaton._ring_groups(_drop_empty_joint_turns.ring_ids) as g
        cross join lateral pgbaton._joint_turns(g.queue_id, g.priority) as j
        limit most
    loop
        if not pgbaton._has_heads(v_turn.lane_ids, pgbaton._event_floor()) then
            perform from pgbaton._take_joint_turns(v_turn.queue_id, v_turn.priority, array[v_turn.position]);
        end if;
    end loop;
end;
$$;
