-- Row task: deletes the rows of job_history that _expire_jobs found, and their jobs.
create or replace function pgbaton._task_delete_finished_jobs(at timestamptz, first_ids bigint[])
returns jsonb
language plpgsql volatile
as $$
begin
    return jsonb_build_object(
        'jobs_expired', pgbaton._delete_finished(pgbaton._lock_expired_history(at, first_ids))
    );
end;
$$;
