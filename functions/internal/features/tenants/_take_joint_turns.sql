-- Deletes those of these joint turns that no other transaction has locked, and returns them. The caller must give their
-- lanes another turn, unless they need none.
create or replace function pgbaton._take_joint_turns(queue_id integer, priority integer, positions bigint[])
returns setof pgbaton.joint_turn
language plpgsql volatile
rows 1
as $$
begin
    return query
    delete from pgbaton.joint_turn as j
    where j.ctid = any (array(
        select o.ctid from unnest(positions) as p (position)
        cross join lateral (
            select n.ctid from pgbaton.joint_turn as n
            where n.queue_id = _take_joint_turns.queue_id and n.priority = _take_joint_turns.priority
                and n.position = p.position
            for update skip locked
        ) as o
    ))
    returning j.*;
end;
$$;
