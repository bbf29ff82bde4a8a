-- The stored usage of a tenant, or an empty one of version 0.
create or replace function pgbaton._tenant_usage(queue_id integer, tenant text)
returns pgbaton.tenant_usage
language plpgsql stable
as $$
begin
    return coalesce((
        select u from pgbaton.tenant_usage as u
        where u.queue_id = _tenant_usage.queue_id and u.tenant = _tenant_usage.tenant
        order by u.queue_id desc, u.tenant desc, u.version desc
        limit 1
    ), row(0, queue_id, tenant, '{}', '{}', '{}')::pgbaton.tenant_usage);
end;
$$;
