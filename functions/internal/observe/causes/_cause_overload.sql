-- The cause, without a sentence, for a live job whose error or snooze points to an overloaded service; otherwise null.
create or replace function pgbaton._cause_overload(job pgbaton.job_info)
returns pgbaton.cause
language plpgsql stable
as $$
begin
    return case
        when job.state in ('retry', 'failed') and job.finished_at is null and pgbaton._is_overload(job.error_message)
        then pgbaton._cause(
            'overload', job.id, job.queue, format('The %s of job %s points to an overloaded service', case
                when job.error_message = (select r.last_error from pgbaton.job_report as r where r.job_id = job.id)
                    then 'error'
                else 'snooze'
            end, job.id),
            null, 'More attempts would make that worse. Give the queue a rate limit, or a lower one, before any early '
            'retry.',
            pgbaton._cause_action('set_queue_limits', job.queue, null, '{"rate_count": null, "rate_interval": null}')
        )
    end;
end;
$$;
