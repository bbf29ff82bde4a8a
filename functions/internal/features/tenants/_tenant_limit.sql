-- The limits that apply to a tenant, if any. Must stay inlinable.
create or replace function pgbaton._tenant_limit(queue_id integer, tenant text)
returns setof pgbaton.tenant_limit
language sql stable
as $$
    select l.* from unnest(array[tenant, '']) as u (name)
    cross join lateral (
        select n.* from pgbaton.tenant_limit as n where n.queue_id = _tenant_limit.queue_id and n.tenant = u.name
        offset 0
    ) as l
    limit 1
$$;
