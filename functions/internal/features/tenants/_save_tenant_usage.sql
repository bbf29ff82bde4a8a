-- Stores a changed result of _tenant_usage. Raises 40001 if another transaction has done so since it was read.
create or replace function pgbaton._save_tenant_usage(usage pgbaton.tenant_usage)
returns void
language plpgsql volatile
as $$
begin
    if usage.version = 0 then
        insert into pgbaton.tenant_usage select (usage).* on conflict do nothing;
        usage.version := 1;
        insert into pgbaton.tenant_usage select (usage).* where found;
    else
        update pgbaton.tenant_usage as u
        set version = u.version + 1, lease_tokens = usage.lease_tokens, early_tokens = usage.early_tokens,
            lane_ids = usage.lane_ids
        where u.queue_id = usage.queue_id and u.tenant = usage.tenant and u.version = usage.version;
    end if;
    if not found then
        raise exception using
            errcode = 'serialization_failure',
            message = format('a concurrent claim started jobs of tenant "%s"', usage.tenant),
            hint = 'Claim again.';
    end if;
end;
$$;
