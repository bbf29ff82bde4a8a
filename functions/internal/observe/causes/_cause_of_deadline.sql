-- The cause for a job that has missed its deadline, or has yet to start before it; otherwise null.
create or replace function pgbaton._cause_of_deadline(job pgbaton.job_info, span pgbaton.span, expires_at timestamptz)
returns pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_unstarted constant pgbaton.job_state[] := '{waiting,pending,retry,unknown_retry}';
    v_is_past constant boolean := expires_at <= pgbaton._now();
begin
    return case
        when v_is_past and pgbaton._is_detachable(span, v_unstarted, false, null, null) then pgbaton._wait_cause(
            'missed deadline', job.id, job.queue, format('Job %s missed its deadline, and will not start', job.id),
            'A claim or maintenance ends it as expired.', since => expires_at
        )
        when not v_is_past and job.state = any (v_unstarted) then pgbaton._wait_cause(
            'deadline', job.id, job.queue, format(case
                when job.run_at >= expires_at then 'Job %s is not due before its deadline, so it will expire'
                else 'Job %s expires unless it starts before its deadline'
            end, job.id), until => expires_at
        )
    end;
end;
$$;
