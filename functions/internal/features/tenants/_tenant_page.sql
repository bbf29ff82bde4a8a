-- The names of one page of list_tenants, in byte order; none in a queue without tenants. Raises 22023.
create or replace function pgbaton._tenant_page(queue pgbaton.queue, after text, max_rows integer, tenant text)
returns text[]
language plpgsql stable
as $$
begin
    if tenant = '' then
        perform pgbaton._check_tenant(queue, tenant);
    end if;
    return array(
        -- No text lies between a name and that name followed by the lowest byte.
        select n.name from pgbaton._tenant_names(
            queue.id, greatest(concat(after, chr(1)), tenant collate "C"),
            case when tenant is null then max_rows else 1 end, pgbaton._now()
        ) as n (name)
        where queue.has_tenants and (n.name <> tenant) is not true
    );
end;
$$;
