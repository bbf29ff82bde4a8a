-- Gives a turn to each of these lanes that belongs to a tenant and has none, in this order. Call it in the transaction
-- that lets their jobs start. Never waits: if it cannot tell that a turn will stay, it adds a private one.
create or replace function pgbaton._add_turns(lane_ids integer[])
returns void
language plpgsql volatile
as $$
declare
    v_xid constant xid8 := pg_current_xact_id();  -- before a position is allocated: see _record_horizon
    v_locked integer[] := '{}';
begin
    -- The lock keeps _retire_turns from deleting the turn that the next statement sees. That takes a new snapshot.
    if pgbaton._is_read_committed() then
        v_locked := array(select l.id from pgbaton.lane as l where l.id = any (lane_ids) for key share skip locked);
    end if;
    insert into pgbaton.turn (position, ring_id, lane_id, added_by)
    select nextval('pgbaton.position_seq'), l.ring_id, u.id, case when not u.is_locked then v_xid end
    from (
        select n.id, max(n.ordinal) > cardinality(lane_ids) as is_locked
        from unnest(lane_ids || v_locked) with ordinality as n (id, ordinal)
        group by n.id
        order by min(n.ordinal)
    ) as u
    cross join lateral (select n.ring_id from pgbaton.lane as n where n.id = u.id offset 0) as l
    where l.ring_id is not null and not (u.is_locked and exists (
        select from pgbaton.turn as t
        where t.lane_id = u.id and t.position >= (select s.start from pgbaton._ring_start(l.ring_id) as s)
            and t.added_by is null
        order by t.lane_id desc, t.position desc
        limit 1 offset 0
    ))
    on conflict (added_by, lane_id) where added_by is not null do nothing;
end;
$$;
