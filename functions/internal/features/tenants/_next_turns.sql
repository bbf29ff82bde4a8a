-- The first max_turns turns after a position in each of open_ids, and as many joint turns, in no particular order.
-- ring_ids: a group of _ring_groups, which includes open_ids. tags: those that the worker requires. passed: lanes to
-- leave out. A joint turn has no ring_id, and the first lane that the worker takes. Must stay inlinable.
create or replace function pgbaton._next_turns(
    queue_id integer, priority integer, ring_ids integer[], open_ids integer[], tags text[], passed integer[],
    after bigint, max_turns integer
)
returns table (place bigint, ring_id integer, lane_id integer)
language sql stable
as $$
    select t.* from unnest(open_ids) as r (id)
    cross join lateral (
        select n.position, n.ring_id, n.lane_id from pgbaton._ring_turns(r.id, tags) as n
        where n.position > after and n.lane_id <> all (passed)
        limit max_turns
    ) as t
    union all
    (
        select j.position, null, l.lane_id from pgbaton._joint_turns(queue_id, priority) as j
        cross join lateral (
            select n.lane_id from pgbaton._joint_lanes(j, _next_turns.ring_ids, tags) as n
            where n.lane_id <> all (passed)
            limit 1
        ) as l
        where j.position > after
        limit max_turns
    )
$$;
