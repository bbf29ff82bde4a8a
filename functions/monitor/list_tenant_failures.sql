-- The columns of list_tenants(with_failures => true) that count jobs in trouble. The parameters are as in list_tenants.
-- Reads what that call reads.
-- Raises PB001, PB009, 22004 or 22023.
create or replace function pgbaton.list_tenant_failures(
    queue text, after text default null, max_rows integer default 100, tenant text default null
)
returns table (name text, retrying bigint, failed bigint, snoozed bigint, lower_bounds text[])
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
as $$
begin
    return query
    select t.name, t.retrying, t.failed, t.snoozed, t.lower_bounds
    from pgbaton.list_tenants(queue, after, max_rows, tenant, with_failures => true) as t;
end;
$$;
