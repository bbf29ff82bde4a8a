-- The cohort of the isolated jobs that a worker holds, or null. Reads all leases, so call it only if there are cohorts.
create or replace function pgbaton._held_cohort(worker_id text)
returns bigint
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    return (
        select max(pgbaton._cohort_of(s.lo)) from pgbaton.held_span as s
        where s.lease_until >= v_now and s.worker_id = _held_cohort.worker_id and s.attempt > 1
    );
end;
$$;
