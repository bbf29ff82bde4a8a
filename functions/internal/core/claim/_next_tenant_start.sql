-- When the next pause or rate ends that holds back a tenant of these queues at the given time; null if none does by
-- until. open_ids: those of them for which _has_ready_job was false.
create or replace function pgbaton._next_tenant_start(
    queue_ids integer[], open_ids integer[], filter pgbaton.worker_filter, at timestamptz, until timestamptz
)
returns timestamptz
language plpgsql volatile
as $$
declare
    v_deferred constant timestamptz := (
        select d.due_at from pgbaton.deferred_turn as d
        where d.due_at between (select b.due_from from pgbaton._scan_bounds() as b) and until
            and pgbaton._is_tenant_lane(d.lane_id) is true and (d.queue_id = any (queue_ids)) is true
        order by d.due_at
        limit 1
    );
    v_lanes pgbaton.lanes;
begin
    if open_ids is null then
        return v_deferred;
    end if;
    v_lanes := pgbaton._scan_starts(open_ids, null, null, filter);
    return least(v_deferred, (
        -- The turns that no claim could defer yet.
        select min(c.next_at) from (
            select distinct g.queue_id, l.tenant from pgbaton._ring_groups(v_lanes.lane_ids) as g
            cross join lateral pgbaton._next_turns(
                g.queue_id, g.priority, g.ring_ids, g.ring_ids, filter.tags, '{}', 0, null
            ) as t
            cross join lateral (select n.tenant from pgbaton.lane as n where n.id = t.lane_id offset 0) as l
        ) as t
        cross join lateral pgbaton._read_capacity(t.queue_id, t.tenant, at, reads_lanes => true) as c
    ));
end;
$$;
