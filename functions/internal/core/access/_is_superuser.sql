-- Whether a role is a superuser, without a query. Must stay inlinable.
create or replace function pgbaton._is_superuser(role oid)
returns boolean
language sql stable
as $$
    select pg_has_role(role, oid '0', 'usage')  -- only superusers have the privileges of a role that does not exist
$$;
