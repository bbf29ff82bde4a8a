-- The newest start of a tenant, if there is one. Must stay inlinable.
create or replace function pgbaton._last_tenant_start(queue_id integer, tenant text)
returns setof pgbaton.tenant_start
language sql stable
as $$
    select s.* from pgbaton.tenant_start as s
    where s.queue_id = _last_tenant_start.queue_id and s.tenant = _last_tenant_start.tenant
    order by s.queue_id desc, s.tenant desc, s.started_at desc, s.total desc
    limit 1
$$;
