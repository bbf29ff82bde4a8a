-- The lanes of a queue that may have claimable jobs but no turn: up to max_lanes (null: all) with a deferred turn, and
-- those of tenants that run jobs under a limit.
create or replace function pgbaton._held_lanes(queue_id integer, max_lanes integer)
returns setof integer
language plpgsql stable
as $$
begin
    return query
    (
        select distinct d.lane_id from pgbaton.deferred_turn as d where d.queue_id = _held_lanes.queue_id
        order by d.lane_id
        limit max_lanes
    )
    union
    select t.id from pgbaton._running_tenants(queue_id) as r
    cross join lateral pgbaton._tenant_lanes(queue_id, r.tenant) as t (id)
    where exists (select from pgbaton.tenant_usage as u where u.queue_id = _held_lanes.queue_id);
end;
$$;
