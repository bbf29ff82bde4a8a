-- Whether another session may have a snapshot that does not show a sleeper's row. registered_by: the transaction that
-- inserted it. Above READ COMMITTED that session can still add a job, and will then not notify the worker.
create or replace function pgbaton._has_older_snapshots(registered_by xid8)
returns boolean
language plpgsql volatile
as $$
begin
    return exists (
        select from pg_stat_activity as a
        where age(a.backend_xmin) >= age(registered_by::xid) and a.datname = current_database()
            and a.pid <> pg_backend_pid() and a.usesysid is not null
    );
end;
$$;
