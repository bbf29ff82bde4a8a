-- The lanes of a joint turn that a worker with these rings and required tags takes, in order. Must stay inlinable.
create or replace function pgbaton._joint_lanes(turn pgbaton.joint_turn, ring_ids integer[], tags text[])
returns table (lane_id integer, ring_id integer, ordinal bigint)
language sql stable
as $$
    select u.* from unnest(turn.lane_ids, turn.ring_ids) with ordinality as u (lane_id, ring_id, ordinal)
    where turn.ring_ids && _joint_lanes.ring_ids
        and (tags = '{}' or pgbaton._tenant_of(tags) in ('default', turn.tenant))
        and u.ring_id = any (_joint_lanes.ring_ids)
        and (tags = '{}' or (select l.tags @> _joint_lanes.tags from pgbaton.lane as l where l.id = u.lane_id))
    offset 0
$$;
