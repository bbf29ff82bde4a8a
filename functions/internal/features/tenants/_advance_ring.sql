-- Raises the watermark of a ring to its first turn, but not beyond the usable horizon. Nor does it pass a joint turn,
-- whose position one of its lanes may inherit.
create or replace function pgbaton._advance_ring(ring_id integer)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_xmin constant xid8 := pg_snapshot_xmin(pg_current_snapshot());
begin
    insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
    select 'turn', ring_id, b.position, greatest(h.below_xid, pg_current_xact_id()), v_now
    from pgbaton._usable_horizon('horizon', v_xmin, v_now) as h
    cross join lateral (
        select least(
            h.value, (select t.position from pgbaton._ring_turns(_advance_ring.ring_id, '{}') as t limit 1), (
                select j.position from pgbaton.lane as l
                cross join lateral pgbaton._joint_turns(l.queue_id, l.priority) as j
                where l.id = _advance_ring.ring_id
                limit 1
            )
        )
        offset 0
    ) as b (position)
    where b.position > (select s.start from pgbaton._ring_start(ring_id) as s);
end;
$$;
