-- Whether another open transaction has given a job a due time. It has not notified the workers that were to check
-- before that time, so they must not begin a long sleep before it ends. Must stay inlinable.
create or replace function pgbaton._has_open_delays()
returns boolean
language sql volatile
as $$
    select case
        when pg_try_advisory_lock(pgbaton._advisory_class('later job'), 0)
            then not pg_advisory_unlock(pgbaton._advisory_class('later job'), 0)
        else true
    end
$$;
