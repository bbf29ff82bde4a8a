-- The cause for a job that waits for its run_at, without its error. It advises on repeated snoozes that have held up a
-- key for longer than longest_wait, and on a backoff of which more than that remains. The sentence is only that advice,
-- and is null if there is none.
create or replace function pgbaton._cause_delay(job_id bigint, span pgbaton.span, queue text)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_snooze record;
    v_cause pgbaton.cause := pgbaton._cause(
        'delay', job_id, queue, format('Job %s is not due yet', job_id), null, until => span.run_at
    );
begin
    select r.snooze_count as times, r.snoozed_since as since into v_snooze from pgbaton.job_report as r
    where r.job_id = _cause_delay.job_id and r.snooze_attempt = span.attempt + 1;
    if found then
        v_cause.kind := 'snooze';
        v_cause.since := v_snooze.since;
        v_cause.headline := format(
            'Job %s has been snoozed %s', job_id,
            case v_snooze.times when 1 then 'once' else v_snooze.times || ' times' end
        );
    end if;
    if v_snooze.times > 1 then
        select 'A snooze uses no attempt, so its key waits until the handler stops snoozing.' into v_cause.advice
        from pgbaton._next_in_key(span.queue_id, span.held_key) as n
        where greatest(n.since, v_snooze.since) < pgbaton._long_ago(v_now);
        v_cause.sentence := format(
            '%s since %s.%s', v_cause.headline, v_snooze.since,
            ' ' || v_cause.advice || format(' Call pgbaton.cancel_jobs(job_ids => array[%s]) if it never will.', job_id)
        );
        v_cause.advice := v_cause.advice || ' Cancel the job if it never will.';
        v_cause.actions := case when v_cause.advice is not null then pgbaton._cause_cancel(job_id) end;
    elsif (select t.status from pgbaton._span_status(span, v_now, 'infinity') as t) = 'backing_off' then
        v_cause.kind := 'backoff';
        v_cause.since := span.changed_at;
        v_cause.headline := format('Job %s waits for a retry after attempt %s failed', job_id, span.attempt);
        if span.run_at - v_now > coalesce(pgbaton._longest_wait(), '15 minutes') then
            v_cause.advice := pgbaton._why_not_to_retry(span.lo, span.queue_id);
            v_cause.sentence := coalesce(v_cause.advice, format(
                'Call pgbaton.reschedule_job(%1$L, %2$s) to run job %2$s now if the cause of its failure is gone.',
                queue, span.lo
            ));
            if v_cause.advice is null then
                v_cause.advice := 'Run it now if the cause of its failure is gone.';
                v_cause.actions := pgbaton._cause_action('reschedule_job', queue, span.lo);
            end if;
        end if;
    end if;
    return v_cause;
end;
$$;
