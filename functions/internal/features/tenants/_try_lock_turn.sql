-- Locks a turn of _next_turns. False if another transaction has locked or deleted it.
create or replace function pgbaton._try_lock_turn(
    queue_id integer, priority integer, place bigint, ring_id integer, lane_id integer
)
returns boolean
language plpgsql volatile
as $$
begin
    if ring_id is null then
        perform from pgbaton.joint_turn as j
        where j.queue_id = _try_lock_turn.queue_id and j.priority = _try_lock_turn.priority and j.position = place
        for update skip locked;
    else
        perform from pgbaton.turn as t where t.lane_id = _try_lock_turn.lane_id and t.position = place
        for update skip locked;
    end if;
    return found;
end;
$$;
