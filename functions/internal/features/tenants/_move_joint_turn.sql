-- Moves the newest joint turn that begins with this lane behind all turns, unless it is locked.
create or replace function pgbaton._move_joint_turn(lane_id integer, out new_position bigint)
language plpgsql volatile
as $$
begin
    update pgbaton.joint_turn as j set position = nextval('pgbaton.position_seq')
    where j.ctid = (
        select o.ctid from pgbaton.lane as l
        cross join lateral (
            select n.ctid from pgbaton.joint_turn as n
            where n.tenant = l.tenant and n.queue_id = l.queue_id and n.lane_ids[1] = l.id
            order by n.tenant desc, n.queue_id desc, n.position desc
            limit 1
            for update skip locked
        ) as o
        where l.id = lane_id
    )
    returning j.position into new_position;
end;
$$;
