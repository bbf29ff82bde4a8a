-- The cause for a job that is not due; otherwise null. It advises on repeated snoozes or retries that have held up a
-- key for longer than longest_wait, and on a backoff of which more than that remains. Reads the latest 200 failed
-- attempts.
create or replace function pgbaton._cause_of_delay(job pgbaton.job_info, span pgbaton.span)
returns pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_error_cause constant text := pgbaton._error_cause(left(job.error_message, 1000));
    v_kind text := 'delay';
    v_headline text := format('Job %s is not due yet', job.id);
    v_snoozes bigint;
    v_since timestamptz;
    v_advice text;
    v_actions jsonb;
begin
    if (job.run_at > v_now) is not true then
        return null;
    end if;
    select r.snooze_count, r.snoozed_since into v_snoozes, v_since from pgbaton.job_report as r
    where r.job_id = job.id and r.snooze_attempt = span.attempt + 1;
    if found then
        v_kind := 'snooze';
        v_headline := format(
            'Job %s has been snoozed %s', job.id, case v_snoozes when 1 then 'once' else v_snoozes || ' times' end
        );
        select
            'A snooze uses no attempt, so its key waits until the handler stops snoozing. '
            'Cancel the job if it never will.', pgbaton._cause_cancel(job.id)
        into v_advice, v_actions
        from pgbaton._next_in_key(span.queue_id, span.held_key) as n
        where v_snoozes > 1 and greatest(n.since, v_since) < pgbaton._long_ago(v_now);
    elsif (select t.status from pgbaton._span_status(span, v_now, 'infinity') as t) = 'backing_off' then
        v_kind := 'backoff';
        v_headline := format('Job %s waits for a retry after attempt %s failed', job.id, span.attempt);
        v_since := span.changed_at;
        -- An overload is a cause of its own, with its own advice.
        if span.run_at - v_now > coalesce(pgbaton._longest_wait(), '15 minutes')
            and pgbaton._is_overload(job.error_message) is not true
        then
            perform from (
                select n.job_id, n.message from pgbaton.job_error as n
                where n.failed_at > v_now - interval '5 minutes'
                order by n.failed_at desc
                limit 200
            ) as e
            where e.job_id <> job.id and case when pgbaton._error_cause(e.message) = v_error_cause then
                (pgbaton._live_span(e.job_id)).queue_id = (span).queue_id
            end
            limit 1;
            if found then
                v_advice := 'Other jobs failed with the same error in the last five minutes, so fix its cause before '
                    'any retry.';
            else
                v_advice := 'Run it now if the cause of its failure is gone.';
                v_actions := pgbaton._cause_action('reschedule_job', job.queue, job.id);
            end if;
        else
            select 'Its key waits until an attempt succeeds. Fix the cause, or cancel the job if none will.'
            into v_advice
            from pgbaton._next_in_key(span.queue_id, span.held_key) as n
            where n.since < pgbaton._long_ago(v_now) and pgbaton._is_overload(job.error_message) is not true;
        end if;
    end if;
    return pgbaton._wait_cause(
        v_kind, job.id, job.queue, v_headline, v_advice, v_actions, v_since, job.run_at,
        case when job.state = 'retry' and job.attempt > 0 then job.error_message end
    );
end;
$$;
