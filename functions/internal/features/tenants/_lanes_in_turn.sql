-- These lanes, with each ring replaced by its lanes that have a turn or a joint turn. Null if there are more than most
-- turns of a kind. has_joint_turns: from _ready_lanes. own_ids: the lanes with a turn of their own.
create or replace function pgbaton._lanes_in_turn(
    lane_ids integer[], has_joint_turns boolean, most integer, out ids integer[], out own_ids integer[]
)
language plpgsql volatile
as $$
declare
    v_own constant integer[] := array(
        select t.lane_id from unnest(lane_ids) as r (id) cross join lateral pgbaton._ring_turns(r.id, '{}') as t
        limit most + 1
    );
    v_joint integer[];
    v_turns bigint := 0;
begin
    if has_joint_turns and cardinality(v_own) <= most then
        select array_agg(u.id), count(*) filter (where u.ordinal = 1) into v_joint, v_turns
        from (
            select j.lane_ids from pgbaton._ring_groups(_lanes_in_turn.lane_ids) as g
            cross join lateral pgbaton._joint_turns(g.queue_id, g.priority) as j
            limit most + 1
        ) as j
        cross join lateral unnest(j.lane_ids) with ordinality as u (id, ordinal);
    end if;
    own_ids := v_own;
    ids := case when greatest(cardinality(v_own), v_turns) <= most then v_own || v_joint end;
    if ids is not null and pgbaton._has_common_lanes(lane_ids) then
        ids := ids || lane_ids;  -- rings have no jobs, so they may stay
    end if;
end;
$$;
