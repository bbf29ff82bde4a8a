-- Whether no pause or limit keeps a tenant from starting a job at the given time. Its cost does not depend on the
-- tenant's lanes, so it may be called for each of them.
create or replace function pgbaton._is_tenant_open(queue_id integer, tenant text, at timestamptz)
returns boolean
language plpgsql stable
as $$
begin
    return (pgbaton._read_capacity(queue_id, tenant, at, reads_lanes => false)).held_by is null;
end;
$$;
