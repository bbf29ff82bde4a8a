-- The lanes of a queue that may have claimable jobs but no turn: up to max_lanes (null: all) with a deferred turn, and
-- those of tenants that run jobs under a limit. If the queue has few limited tenants it finds those by their usage, so
-- that a call that goes over many such queues does not read all leases for each.
create or replace function pgbaton._lanes_without_turns(queue_id integer, max_lanes integer)
returns setof integer
language plpgsql stable
as $$
declare
    v_few constant integer := 200;
    v_usages constant pgbaton.tenant_usage[] := array(
        select u from pgbaton.tenant_usage as u where u.queue_id = _lanes_without_turns.queue_id limit v_few + 1
    );
    v_tenants text[];
begin
    if cardinality(v_usages) > v_few then
        v_tenants := array(select r.tenant from pgbaton._running_tenants(queue_id) as r);
    else
        v_tenants := array(
            select u.tenant from unnest(v_usages) as u
            where exists (
                select from pgbaton.span as s
                where s.lease_token = any (u.lease_tokens) and (s.lease_until is not null) is true
                offset 0
            )
        );
    end if;
    return query
    (
        select distinct d.lane_id from pgbaton.deferred_turn as d where d.queue_id = _lanes_without_turns.queue_id
        order by d.lane_id
        limit max_lanes
    )
    union
    select t.id from (select distinct unnest(v_tenants)) as r (tenant)
    cross join lateral pgbaton._tenant_lanes(queue_id, r.tenant) as t (id);
end;
$$;
