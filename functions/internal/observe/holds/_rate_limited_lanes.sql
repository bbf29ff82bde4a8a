-- Those of the lanes in which the rate of the queue or of the tenant allows no start until after the given time.
create or replace function pgbaton._rate_limited_lanes(lane_ids integer[], until timestamptz)
returns setof integer
language plpgsql volatile
as $$
begin
    return query
    with tenants as materialized (
        select l.queue_id, l.tenant, array_agg(l.id) as ids from pgbaton.lane as l
        where l.id = any (lane_ids)
        group by l.queue_id, l.tenant
    ), queues as materialized (
        select
            q.queue_id, pgbaton._has_tenant_rate(q.queue_id) as has_tenant_rate, exists (
                select from pgbaton._allowances(q.queue_id, '', pgbaton._now()) as a
                where a.until > _rate_limited_lanes.until
            ) as is_limited
        from (select distinct t.queue_id from tenants as t) as q
    ), leased as materialized (select pgbaton._running_per_tenant() as running)
    select unnest(t.ids) from tenants as t
    inner join queues as q on q.queue_id = t.queue_id
    where case
        when q.is_limited then true
        when q.has_tenant_rate and t.tenant <> '' then (
            select a.hold = 'tenant rate' from leased as r
            cross join lateral pgbaton._tenant_allowance(
                t.queue_id, t.tenant, r.running, _rate_limited_lanes.until
            ) as a
        )
    end;
end;
$$;
