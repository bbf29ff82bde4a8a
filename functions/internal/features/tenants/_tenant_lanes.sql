-- The lanes of a tenant. Must stay inlinable.
create or replace function pgbaton._tenant_lanes(queue_id integer, tenant text)
returns setof integer
language sql stable
as $$
    select l.id from pgbaton.lane as l where l.queue_id = _tenant_lanes.queue_id and l.tenant = _tenant_lanes.tenant
    offset 0
$$;
