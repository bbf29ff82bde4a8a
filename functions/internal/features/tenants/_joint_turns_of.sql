-- The joint turns of a tenant in one priority. Must stay inlinable.
create or replace function pgbaton._joint_turns_of(queue_id integer, tenant text, priority integer)
returns setof pgbaton.joint_turn
language sql stable
rows 1
as $$
    select j.* from pgbaton.joint_turn as j
    where j.tenant = _joint_turns_of.tenant and j.queue_id = _joint_turns_of.queue_id
        and j.position >= (select s.start from pgbaton._ring_start(_joint_turns_of.queue_id) as s)
        and (j.priority = _joint_turns_of.priority) is true
    order by j.tenant, j.queue_id, j.position
    offset 0
$$;
