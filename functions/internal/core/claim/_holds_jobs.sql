-- Whether a worker has a lease that has not expired. Reads all leases, so call it only if there are cohorts.
create or replace function pgbaton._holds_jobs(worker_id text)
returns boolean
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    return exists (
        select from pgbaton.held_span as s where s.lease_until >= v_now and s.worker_id = _holds_jobs.worker_id
    );
end;
$$;
