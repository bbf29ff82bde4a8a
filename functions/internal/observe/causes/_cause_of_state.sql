-- The cause for a job that is running, has failed or has finished; otherwise null.
create or replace function pgbaton._cause_of_state(
    job pgbaton.job_info, queue pgbaton.queue, span pgbaton.span, expires_at timestamptz
)
returns pgbaton.cause
language plpgsql volatile
as $$
declare
    v_again constant text := 'Enqueue it again if it should still run.';
    v_cause pgbaton.cause;
    v_fact text;
    v_advice text;
    v_attempt text;
    v_sentence text;
begin
    if job.state = 'active' then
        v_cause := pgbaton._cause_running(job.id, span, queue.name);
        v_cause.sentence := format(
            'Job %s is running: worker %s claimed it at %s, and its lease expires at %s.%s',
            job.id, job.worker_id, job.claimed_at, job.lease_until, ' ' || v_cause.sentence
        );
    elsif job.state = 'cancelling' then
        v_fact := format('Job %s is being cancelled: worker %s has not acknowledged it', job.id, job.worker_id);
        v_cause := pgbaton._cause(
            'cancelling', job.id, queue.name, v_fact,
            format('%s, and its lease expires at %s.', v_fact, job.lease_until), until => job.lease_until
        );
    elsif job.state = 'failed' and job.finished_at is null then
        v_cause := pgbaton._cause_failed(span, queue.name);
        v_cause.error := job.error_message;
        v_cause.sentence := format(
            '%s: %s. %s%s.', v_cause.headline, coalesce(job.error_message, 'no error message'),
            case
                when v_cause.actions @> '[{"action": "retry_job"}]' then format(
                    'Call pgbaton.retry_job(%1$L, %2$s) to run it again or pgbaton.skip_job(%1$L, %2$s) to discard it',
                    queue.name, job.id
                )
                else v_cause.sentence
            end,
            case when job.holds_key then format('; key "%s" waits for it', job.singleton_key) end
        );
    elsif job.resolution = 'expired' and job.state <> 'failed' then
        if job.finished_at < expires_at then
            v_fact := format('Job %s expired early, because its next attempt was not due before its deadline', job.id);
            v_sentence := format(
                'Job %s expired early, at %s, because its next attempt was not due before its deadline of %s. %s',
                job.id, job.finished_at, expires_at, v_again
            );
        else
            v_attempt := 'before its ' || case job.state when 'unscheduled' then 'first' else 'next' end || ' attempt';
            v_fact := format('Job %s expired %s', job.id, v_attempt);
            v_sentence := format('Job %s expired at %s, %s. %s', job.id, expires_at, v_attempt, v_again);
        end if;
        v_cause := pgbaton._cause(
            'expired', job.id, queue.name, v_fact, v_sentence, v_again,
            since => least(job.finished_at, expires_at), error => job.error_message
        );
    elsif job.finished_at is not null then
        v_fact := format('Job %s has finished: %s', job.id, case
            when job.resolution = 'expired' then 'failed, past retention'
            else concat_ws(', ', pgbaton._state_name(job.state), job.resolution)
        end);
        v_sentence := format('Job %s has finished: %s%s', job.id, job.state, ' and ' || job.resolution);
        v_advice := case
            when job.state = 'unscheduled' and job.resolution is null then 'It was cancelled before it ran.'
        end;
        v_cause := pgbaton._cause(
            'finished', job.id, queue.name, v_fact, format('%s at %s.%s', v_sentence, job.finished_at, ' ' || v_advice),
            v_advice, since => job.finished_at
        );
    end if;
    return v_cause;
end;
$$;
