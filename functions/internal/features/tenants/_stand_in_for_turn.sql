-- Gives a turn at the end to the lanes of a turn that another claim has locked, if they have no later one. That claim
-- may stay open for long, and hold lanes that it does not serve. The two turns end together once it has committed.
-- False if this is the tenant's only lane, which just waits. turn_lane_id, turn_ring_id and place: from _next_turns,
-- which also explains the other arguments.
create or replace function pgbaton._stand_in_for_turn(
    queue_id integer, priority integer, turn_lane_id integer, turn_ring_id integer, place bigint, ring_ids integer[],
    tags text[]
)
returns boolean
language plpgsql volatile
as $$
declare
    v_tenant constant text := (select l.tenant from pgbaton.lane as l where l.id = turn_lane_id);
    v_lane_ids integer[];
    v_ring_ids integer[];
begin
    if not exists (select from pgbaton._tenant_lanes(queue_id, v_tenant) as l (id) where l.id <> turn_lane_id) then
        return false;
    end if;
    with joint as materialized (
        select j from pgbaton._joint_turns_of(queue_id, v_tenant, priority) as j
    )
    select array_agg(l.lane_id order by l.ordinal), array_agg(l.ring_id order by l.ordinal)
    into v_lane_ids, v_ring_ids
    from (
        select turn_lane_id as lane_id, turn_ring_id as ring_id, 0 as ordinal where turn_ring_id is not null
        union all
        select n.* from joint as t
        cross join lateral pgbaton._joint_lanes(t.j, ring_ids, tags) as n
        where (t.j).position = place
    ) as l
    where case
        when exists (select from joint as t where (t.j).position > place and l.lane_id = any ((t.j).lane_ids))
            then false
        else not exists (
            select from pgbaton.turn as t where t.lane_id = l.lane_id and t.position > place
            order by t.lane_id desc, t.position desc
            limit 1 offset 0
        )
    end;
    if v_lane_ids is not null and pgbaton._is_read_committed() then
        -- Empty lanes need none. It would get a stand-in of its own from each claim that finds it locked.
        if not pgbaton._has_heads(v_lane_ids, pgbaton._event_floor()) then
            return true;
        end if;
        perform pgbaton._join_turns(queue_id, priority, v_tenant, v_lane_ids, v_ring_ids, '{}');
    elsif v_lane_ids is not null then
        perform pgbaton._add_turns(v_lane_ids);
    end if;
    return true;
end;
$$;
