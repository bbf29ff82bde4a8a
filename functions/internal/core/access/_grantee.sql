-- The role that a grant restricts: the one that it was given to, or else the one that has its name. Null if there is
-- none.
create or replace function pgbaton._grantee(entry pgbaton.queue_grant)
returns oid
language plpgsql stable
as $$
begin
    -- A dropped role is shown as a number.
    if entry.server_id = pgbaton._server_id() and entry.role_id::regrole::text <> entry.role_id::text then
        return entry.role_id;
    end if;
    return to_regrole(quote_ident(entry.role_name));
end;
$$;
