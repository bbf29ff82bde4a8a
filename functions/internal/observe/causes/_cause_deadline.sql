-- The cause for a job that has missed its deadline, or has yet to start before it; otherwise null.
create or replace function pgbaton._cause_deadline(job pgbaton.job_info, span pgbaton.span, expires_at timestamptz)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_unstarted constant pgbaton.job_state[] := '{waiting,pending,retry,unknown_retry}';
    v_is_past constant boolean := expires_at <= pgbaton._now();
begin
    if v_is_past and pgbaton._is_detachable(span, v_unstarted, false, null, null) then
        return pgbaton._cause(
            'missed deadline', job.id, job.queue, format('Job %s missed its deadline, and will not start', job.id),
            format(
                'Job %s missed its deadline at %s, and will not start. A claim or maintenance ends it as expired.',
                job.id, expires_at
            ),
            'A claim or maintenance ends it as expired.', since => expires_at
        );
    end if;
    return case when not v_is_past and job.state = any (v_unstarted) then pgbaton._cause(
        'deadline', job.id, job.queue, format(case
            when job.run_at >= expires_at then 'Job %s is not due before its deadline, so it will expire'
            else 'Job %s expires unless it starts before its deadline'
        end, job.id),
        format('Unless it starts first, it expires at %s.', expires_at), until => expires_at
    ) end;
end;
$$;
