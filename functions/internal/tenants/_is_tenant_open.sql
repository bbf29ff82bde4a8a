-- Whether no pause or limit keeps a tenant from starting a job at the given time.
create or replace function pgbaton._is_tenant_open(queue_id integer, tenant text, at timestamptz)
returns boolean
language plpgsql stable
as $$
begin
    return (pgbaton._tenant_capacity(queue_id, tenant, at)).held_by is null;
end;
$$;
