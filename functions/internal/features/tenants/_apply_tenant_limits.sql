-- Makes running jobs and recorded starts count against the changed limits of a tenant (null: all). The caller must hold
-- the locks of _lock_queue_limits.
create or replace function pgbaton._apply_tenant_limits(queue_id integer, tenant text)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._save_tenant_usage(row(
        (pgbaton._tenant_usage(m.queue_id, r.tenant)).version, m.queue_id, r.tenant, r.lease_tokens, '{}', '{}'
    )::pgbaton.tenant_usage)
    from pgbaton._running_tenants(_apply_tenant_limits.queue_id) as r
    cross join lateral pgbaton._tenant_limit(_apply_tenant_limits.queue_id, r.tenant) as m
    where m.max_running is not null and (r.tenant <> _apply_tenant_limits.tenant) is not true;

    with starts as materialized (
        select
            s.ctid as address,
            s.started_at + make_interval(secs => coalesce(extract(epoch from m.rate_interval), 0)) as expires_at
        from (
            select n.ctid, n.* from pgbaton.tenant_start as n
            where n.queue_id = _apply_tenant_limits.queue_id and n.tenant = _apply_tenant_limits.tenant
            union all
            select n.ctid, n.* from pgbaton.tenant_start as n
            where n.queue_id = _apply_tenant_limits.queue_id and _apply_tenant_limits.tenant is null
        ) as s
        left join lateral pgbaton._tenant_limit(s.queue_id, s.tenant) as m on true
    )
    update pgbaton.tenant_start as s set expires_at = n.expires_at
    from starts as n
    where s.ctid = n.address and s.expires_at <> n.expires_at;
    perform pgbaton._reopen_tenants(queue_id, tenant);
end;
$$;
