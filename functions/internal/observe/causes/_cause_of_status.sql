-- The cause for a job that is running, has failed or has finished; otherwise null.
create or replace function pgbaton._cause_of_status(job pgbaton.job_info, span pgbaton.span, expires_at timestamptz)
returns pgbaton.wait_cause
language plpgsql volatile
as $$
begin
    return case
        when job.state = 'active' then pgbaton._wait_cause(
            'running', job.id, job.queue, format('Job %s is running on worker %s', job.id, job.worker_id),
            pgbaton._why_long_running(span), since => job.claimed_at
        )
        when job.state = 'cancelling' then pgbaton._wait_cause(
            'cancelling', job.id, job.queue,
            format('Job %s is being cancelled: worker %s has not acknowledged it', job.id, job.worker_id),
            until => job.lease_until
        )
        when job.state = 'failed' and job.finished_at is null then pgbaton._cause_of_failure(span, job.queue)
        when job.resolution = 'expired' and job.state <> 'failed' then pgbaton._wait_cause(
            'expired', job.id, job.queue, format('Job %s expired %s', job.id, case
                when job.finished_at < expires_at then 'early, because its next attempt was not due before its deadline'
                when job.state = 'unscheduled' then 'before its first attempt'
                else 'before its next attempt'
            end),
            'Enqueue it again if it should still run.', since => least(job.finished_at, expires_at),
            error => job.error_message
        )
        when job.finished_at is not null then pgbaton._wait_cause(
            'finished', job.id, job.queue, format('Job %s has finished: %s', job.id, case
                when job.resolution = 'expired' then 'failed, past retention'
                else concat_ws(', ', pgbaton._state_name(job.state), job.resolution)
            end),
            case when job.state = 'unscheduled' and job.resolution is null then 'It was cancelled before it ran.' end,
            since => job.finished_at
        )
    end;
end;
$$;
