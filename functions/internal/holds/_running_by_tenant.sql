-- The number of leased jobs by _tenant_key, for the tenants that have any; null if none has.
create or replace function pgbaton._running_by_tenant(at timestamptz)
returns jsonb
language plpgsql stable
as $$
begin
    return (
        select jsonb_object_agg(pgbaton._tenant_key(t.queue_id, t.tenant), t.jobs)
        from (
            select h.queue_id, h.tenant, sum(h.jobs) as jobs from pgbaton._lease_holders(at) as h
            where h.tenant <> ''
            group by h.queue_id, h.tenant
        ) as t
    );
end;
$$;
