-- Gives these lanes of a tenant one joint turn instead of their own, and returns the lanes that it stands for. Skips a
-- lane whose turn an open transaction relies on. own_ids: the lanes that have a turn of their own.
-- Only for READ COMMITTED: an older snapshot may miss the jobs of a transaction that relied on a turn.
create or replace function pgbaton._join_turns(
    queue_id integer, priority integer, tenant text, inout lane_ids integer[], ring_ids integer[], own_ids integer[]
)
language plpgsql volatile
as $$
declare
    v_locked integer[] := '{}';
begin
    if own_ids && lane_ids then
        v_locked := array(
            select l.id from pgbaton.lane as l where l.id = any (own_ids) and (l.id = any (lane_ids)) is true
            for update skip locked
        );
        delete from pgbaton.turn as t
        where t.ctid = any (array(
            select o.ctid from unnest(lane_ids, ring_ids) as u (id, ring_id)
            cross join lateral (
                select n.ctid from pgbaton.turn as n
                where n.lane_id = u.id and n.position >= (select s.start from pgbaton._ring_start(u.ring_id) as s)
                order by n.lane_id, n.position
                for update skip locked
            ) as o
            where u.id = any (v_locked)
        ));
    end if;
    insert into pgbaton.joint_turn as j (position, queue_id, priority, tenant, lane_ids, ring_ids)
    select nextval('pgbaton.position_seq'), queue_id, priority, tenant, array_agg(u.id), array_agg(u.ring_id)
    from unnest(lane_ids, ring_ids) as u (id, ring_id)
    where u.id <> all (own_ids) or u.id = any (v_locked)
    having count(*) > 0
    returning j.lane_ids into lane_ids;
end;
$$;
