-- Whether a role that is no superuser inherits from another role or may SET ROLE to it. Administering a role does not
-- count. Null if either is null. Must stay inlinable.
create or replace function pgbaton._is_member(member oid, role oid)
returns boolean
language sql stable
as $$
    select pg_has_role(member, role, 'usage') or pg_has_role(member, role, case
        -- Before PostgreSQL 16, every member may SET ROLE.
        when current_setting('server_version_num')::integer < 160000 then 'member' else 'set'
    end)
$$;
