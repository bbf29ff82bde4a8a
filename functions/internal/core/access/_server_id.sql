-- The system identifier, which standbys share. Immutable, so that a session reads the control file only when it plans.
create or replace function pgbaton._server_id()
returns bigint
language plpgsql immutable
as $$
begin
    return abs((pg_control_system()).system_identifier);
end;
$$;
