-- Explains that claims skip a job because of its _job_lockers; otherwise null. Continues "Job 1 is claimable, but ".
create or replace function pgbaton._why_locked(job_id bigint)
returns text
language plpgsql volatile
as $$
begin
    return 'an open transaction (' || pgbaton._name_sessions(pgbaton._job_lockers(pgbaton._live_span(job_id)), ' or ')
        || format(') has locked job %s or the free capacity of its limit. ', job_id)
        || 'Claims skip the job until that transaction ends, so commit it or roll it back.';
end;
$$;
