-- Gives turns to the tenants of these lanes that have max_running, once some of their jobs have stopped running. That
-- includes their empty lanes: until this transaction commits, a claim may retire one that has just got a job.
-- An idle tenant gets none, and its lanes are locked instead. A job that becomes claimable later brings its lane a turn
-- of its own, which the lock keeps in the ring until the slot is free for all to see.
-- True if there are such tenants and all are idle, so that no job waits for their slots.
-- is_idle: they probably are, so their lanes are locked without a first look.
create or replace function pgbaton._free_tenant_slots(lane_ids integer[], is_idle boolean default false)
returns boolean
language plpgsql volatile
as $$
declare
    v_are_idle boolean;
    v_lanes record;
    v_single_ids integer[];
begin
    for v_lanes in
        select t.queue_id, t.tenant, o.*
        from (
            select distinct l.queue_id, l.tenant from pgbaton.lane as l
            where l.id = any (lane_ids) and l.ring_id is not null
        ) as t
        cross join lateral pgbaton._tenant_limit(t.queue_id, t.tenant) as m
        cross join lateral (
            select l.priority, array_agg(l.id) as ids, array_agg(l.ring_id) as ring_ids from pgbaton.lane as l
            where l.queue_id = t.queue_id and l.tenant = t.tenant and m.max_running is not null
            group by l.priority
        ) as o
    loop
        if pgbaton._is_read_committed() and (is_idle or not pgbaton._has_heads(v_lanes.ids, pgbaton._event_floor()))
        then
            if cardinality(array(
                select l.id from pgbaton.lane as l where l.id = any (v_lanes.ids) for key share skip locked
            )) = cardinality(v_lanes.ids) then
                -- Look again: before the lock, a claim may have retired the turn of a new job.
                if not pgbaton._has_heads(v_lanes.ids, pgbaton._event_floor()) then
                    v_are_idle := coalesce(v_are_idle, true);
                    continue;
                end if;
            end if;
        end if;
        v_are_idle := false;
        if cardinality(v_lanes.ids) > 1 and pgbaton._is_read_committed() then
            perform pgbaton._join_turns(
                v_lanes.queue_id, v_lanes.priority, v_lanes.tenant, v_lanes.ids, v_lanes.ring_ids, '{}'
            );
        else
            v_single_ids := v_single_ids || v_lanes.ids;
        end if;
    end loop;
    if v_single_ids is not null then
        perform pgbaton._reopen_lanes(v_single_ids);
    end if;
    return v_are_idle is true;
end;
$$;
