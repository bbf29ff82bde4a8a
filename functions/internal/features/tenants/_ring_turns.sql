-- The turns of a ring in order, for a worker that requires these tags. Must stay inlinable.
create or replace function pgbaton._ring_turns(ring_id integer, tags text[])
returns setof pgbaton.turn
language sql stable
as $$
    select t.* from pgbaton.turn as t
    where t.ring_id = _ring_turns.ring_id
        and t.position >= (select s.start from pgbaton._ring_start(_ring_turns.ring_id) as s)
        and (tags = '{}' or (select l.tags @> _ring_turns.tags from pgbaton.lane as l where l.id = t.lane_id))
    order by t.ring_id, t.position
    offset 0
$$;
