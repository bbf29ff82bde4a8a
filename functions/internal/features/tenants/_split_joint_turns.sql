-- Replaces these joint turns by a turn for each of their lanes, except for those that the caller takes care of. The
-- first lane inherits the position, so the tenant keeps its place. Skips joint turns that are locked.
create or replace function pgbaton._split_joint_turns(
    queue_id integer, priority integer, positions bigint[], except_ids integer[]
)
returns void
language plpgsql volatile
as $$
declare
    v_turn pgbaton.joint_turn;
    v_lane_ids integer[];
begin
    for v_turn in select j.* from pgbaton._take_joint_turns(queue_id, priority, positions) as j loop
        continue when v_turn.lane_ids <@ except_ids;
        v_lane_ids := array(select u.id from unnest(v_turn.lane_ids) as u (id) where u.id <> all (except_ids));
        insert into pgbaton.turn (position, ring_id, lane_id)
        select v_turn.position, l.ring_id, l.id from pgbaton.lane as l
        cross join lateral pgbaton._ring_start(l.ring_id) as s
        where l.id = v_lane_ids[1] and v_turn.position >= s.start and not exists (
            select from pgbaton.turn as t where t.lane_id = l.id and t.position between s.start and v_turn.position
            offset 0
        );
        perform pgbaton._add_turns(v_lane_ids);
    end loop;
end;
$$;
