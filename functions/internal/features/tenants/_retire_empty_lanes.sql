-- The fast path of _retire_turns, under READ COMMITTED: deletes the turns of those lanes that have no claimable job,
-- and returns the lanes of these turns. Skips a lane whose turn an open transaction relies on.
create or replace function pgbaton._retire_empty_lanes(lane_ids integer[])
returns integer[]
language plpgsql volatile
as $$
declare
    v_rewinds_from constant bigint := coalesce(pg_sequence_last_value('pgbaton.release_floor_seq'), 1);
    v_lane record;
    v_retired integer[] := '{}';
begin
    for v_lane in select l.id, l.ring_id from pgbaton.lane as l where l.id = any (lane_ids) for update skip locked loop
        exit when pgbaton._event_floor() is not null;  -- there may be rewinds to delete
        -- One snapshot for jobs and turns: a private turn may commit at any time, also with a rewind.
        delete from pgbaton.turn as t
        where t.ctid = any (array(
            select n.ctid from pgbaton.turn as n
            where n.lane_id = v_lane.id and n.position >= (select s.start from pgbaton._ring_start(v_lane.ring_id) as s)
                and (select h.head is null from pgbaton._tenant_lane_head(v_lane.id, v_rewinds_from) as h)
            order by n.lane_id, n.position
            for update skip locked
        ));
        if found then
            v_retired := v_retired || v_lane.id;
        end if;
    end loop;
    return v_retired;
end;
$$;
