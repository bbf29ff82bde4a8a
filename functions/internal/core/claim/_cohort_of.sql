-- The cohort of a job that was isolated after losing leases; null for any other job.
create or replace function pgbaton._cohort_of(job_id bigint)
returns bigint
language plpgsql stable
as $$
begin
    return (select j.cohort from pgbaton.suspect_job as j where j.job_id = _cohort_of.job_id);
end;
$$;
