-- The tenants of a queue that have leased jobs. Reads all leases. Must stay inlinable.
create or replace function pgbaton._running_tenants(queue_id integer)
returns table (tenant text, jobs bigint, lease_tokens bigint[])
language sql stable
as $$
    select l.tenant, sum(s.hi - s.lo + 1)::bigint, array_agg(distinct s.lease_token)
    from pgbaton.held_span as s
    cross join lateral (select n.tenant from pgbaton.lane as n where n.id = s.lane_id offset 0) as l
    where (s.queue_id = _running_tenants.queue_id and pgbaton._is_tenant_lane(s.lane_id)) is true
    group by l.tenant
$$;
