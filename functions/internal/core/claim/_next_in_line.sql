-- Where the work of an ordinary lane or a ring stands in the order of claims, apart from its priority. An ordinary lane
-- gives its head. A ring gives the first max_lanes of its lanes that could start a job, for a worker that requires
-- these tags; only the first 100 turns and joint turns are read. event_floor: the result of _event_floor. Must stay
-- inlinable.
create or replace function pgbaton._next_in_line(
    lane_id integer, tags text[], max_lanes integer, event_floor bigint, at timestamptz
)
returns table (lane_id integer, place bigint)
language sql stable
as $$
    select _next_in_line.lane_id, h.head from pgbaton._tenant_lane_head(_next_in_line.lane_id, event_floor) as h
    where pgbaton._is_common_lane(_next_in_line.lane_id) and h.head is not null
    union all
    (
        select t.lane_id, t.position
        from (
            (select n.lane_id, n.position from pgbaton._ring_turns(_next_in_line.lane_id, tags) as n limit 100)
            union all
            select l.lane_id, (j.turn).position from pgbaton.lane as r
            cross join lateral (select n from pgbaton._joint_turns(r.queue_id, r.priority) as n limit 100) as j (turn)
            cross join lateral pgbaton._joint_lanes(j.turn, array[r.id], tags) as l
            where r.id = _next_in_line.lane_id
            order by 2
            offset 0
        ) as t
        where pgbaton._is_tenant_lane(_next_in_line.lane_id)
            and case when pgbaton._has_head(t.lane_id, event_floor) then (
            select pgbaton._is_tenant_open(l.queue_id, l.tenant, at) from pgbaton.lane as l where l.id = t.lane_id
        ) end
        limit max_lanes
    )
$$;
