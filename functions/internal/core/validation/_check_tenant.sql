-- Raises 22004 or 22023 unless this is the name of a tenant, or PB003 if the queue has no tenants.
create or replace function pgbaton._check_tenant(queue pgbaton.queue, tenant text)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if (octet_length(tenant) between 1 and 248) is not true then
        raise exception using
            errcode = case when tenant is null then 'null_value_not_allowed' else 'invalid_parameter_value' end,
            message = 'tenant is null, empty or longer than 248 bytes',
            hint = 'Pass the NAME of the tag "tenant:NAME".';
    elsif not queue.has_tenants then
        raise exception using
            errcode = 'PB003',
            message = format('queue "%s" has no tenants', queue.name),
            hint = format('Call pgbaton.set_tenant_mode(%L) first.', queue.name);
    end if;
end;
$$;
