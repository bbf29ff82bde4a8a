-- Whether another open transaction has given a job a due time. Such a producer does not notify workers that will wake
-- before its job is due. Until it commits they cannot see the job, so they must keep their sleeps short.
-- Must stay inlinable.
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
