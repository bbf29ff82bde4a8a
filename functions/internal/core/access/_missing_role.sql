-- The name of a queue-restricted role that has been missing since a restore on this server; null if there is none.
create or replace function pgbaton._missing_role()
returns name
language plpgsql stable
as $$
begin
    return (
        select g.role_name from pgbaton.queue_grant as g
        where g.server_id <> pgbaton._server_id() and pgbaton._grantee(g) is null
        limit 1
    );
end;
$$;
