-- Raises PB009 in autovacuum, which appears as a superuser while it evaluates the index expressions of any role.
create or replace function pgbaton._refuse_autovacuum()
returns void
language plpgsql stable
as $$
begin
    -- Autovacuum has no session user.
    if exists (select from pg_stat_get_activity(pg_backend_pid()) as a where a.usesysid is null) then
        raise exception using
            errcode = 'PB009',
            message = 'pgbaton cannot run in autovacuum while queue-restricted roles exist',
            hint = 'An index or statistics object calls pgbaton. Drop that object.';
    end if;
end;
$$;
