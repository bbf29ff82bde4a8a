-- About how many claimable jobs the rings among these lanes have for a worker that requires these tags. It counts the
-- jobs of 64 lanes with a turn, unless their tenants must wait, and one for each further lane. It may stop at enough.
create or replace function pgbaton._jobs_in_rings(lane_ids integer[], tags text[], enough integer)
returns bigint
language plpgsql volatile
as $$
declare
    v_counted constant integer := 64;
    v_now constant timestamptz := pgbaton._now();
    v_may_wait constant boolean := pgbaton._has_timed_pauses_or_tenant_limits();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_lane_ids constant integer[] := array(
        select distinct t.lane_id from (
            select n.lane_id from unnest(lane_ids) as r (id)
            cross join lateral pgbaton._ring_turns(r.id, tags) as n
            where pgbaton._is_tenant_lane(r.id)
            union all
            select l.lane_id from pgbaton._ring_groups(_jobs_in_rings.lane_ids) as g
            cross join lateral pgbaton._joint_turns(g.queue_id, g.priority) as j
            cross join lateral pgbaton._joint_lanes(j, g.ring_ids, tags) as l
            limit enough + v_counted
        ) as t
    );
    v_further constant integer := greatest(cardinality(v_lane_ids) - v_counted, 0);
begin
    if v_lane_ids = '{}' or v_further >= enough then
        return v_further;
    end if;
    return v_further + (
        select coalesce(sum(c.size), 0) from (
            select s.size from unnest(v_lane_ids[:v_counted]) as l (id)
            cross join lateral pgbaton._tenant_lane_head(l.id, v_event_floor) as h
            cross join lateral (
                select (n.hi - n.lo + 1)::integer as size from pgbaton.claimable_span as n
                where n.lane_id = l.id and n.position >= h.start
                offset 0
            ) as s
            where not v_may_wait or (
                select pgbaton._is_tenant_open(n.queue_id, n.tenant, v_now) from pgbaton.lane as n where n.id = l.id
            )
            limit enough - v_further
        ) as c
    );
end;
$$;
