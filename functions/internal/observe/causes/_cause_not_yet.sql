-- The cause for a job that is not due, or else whose queue or own key an operator has paused; otherwise null.
create or replace function pgbaton._cause_not_yet(job pgbaton.job_info, span pgbaton.span)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_cause pgbaton.cause;
begin
    if job.run_at > pgbaton._now() then
        v_cause := pgbaton._cause_delay(job.id, span, job.queue);
        v_cause.until := job.run_at;
        v_cause.error := case when job.state = 'retry' and job.attempt > 0 then job.error_message end;
        v_cause.sentence := format(
            'Job %s runs not before %s%s.%s', job.id, job.run_at,
            case when v_cause.error is not null then ' (attempt ' || job.attempt || ' failed: ' || coalesce((
                -- The message of a later release replaces the last error.
                select e.message from pgbaton.job_error as e
                where e.job_id = job.id and e.attempt = job.attempt
                order by e.failed_at desc
                limit 1
            ), (select r.last_error from pgbaton.job_report as r where r.job_id = job.id)) || ')' end,
            ' ' || v_cause.sentence
        );
        return v_cause;
    end if;
    select c.* into v_cause from pgbaton._causes_paused(job.id, span, job.queue) as c
    where c.kind = 'paused queue' or span.held_key is not null
    limit 1;
    v_cause.sentence := case v_cause.kind
        when 'paused queue' then format(
            'Job %s is claimable, but queue "%s" is paused. Call pgbaton.resume_queue(%L).',
            job.id, job.queue, job.queue
        )
        else format(
            'Job %s holds its key, which is paused. Call pgbaton.resume_key(%L, %s).',
            job.id, job.queue, pgbaton._literal(job.singleton_key)
        )
    end;
    return case when found then v_cause end;
end;
$$;
