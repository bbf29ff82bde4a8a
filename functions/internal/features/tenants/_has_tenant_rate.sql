-- Whether any tenant of a queue has a rate limit.
create or replace function pgbaton._has_tenant_rate(queue_id integer)
returns boolean
language plpgsql stable
as $$
begin
    return exists (
        select from pgbaton.tenant_limit as l where l.queue_id = _has_tenant_rate.queue_id and l.rate_count is not null
    );
end;
$$;
