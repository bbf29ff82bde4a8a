-- The joint turns of a queue and priority, in order. Must stay inlinable.
create or replace function pgbaton._joint_turns(queue_id integer, priority integer)
returns setof pgbaton.joint_turn
language sql stable
as $$
    select j.* from pgbaton.joint_turn as j
    where j.queue_id = _joint_turns.queue_id and j.priority = _joint_turns.priority
        and j.position >= (select s.start from pgbaton._ring_start(_joint_turns.queue_id) as s)
    order by j.queue_id, j.priority, j.position
    offset 0
$$;
