-- Applies one group of report_and_claim's outcomes other than completed, and returns the spans that it applied to. For
-- a job that is being cancelled, every such outcome acknowledges the cancellation. Unlike fail_jobs and release_jobs,
-- it also clears the reservations of the jobs' key batches.
-- outcomes: all those of the call, for rest_started.
-- Raises 22004 or 22023.
create or replace function pgbaton._apply_outcome(
    job_ids bigint[], lease_token bigint, outcome text, messages text[], stacks text[], retryable boolean,
    run_in interval, outcomes jsonb
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[];
    v_running pgbaton.span[];
    v_cancelled pgbaton.span[];
    v_unreserved pgbaton.span[];
begin
    if outcome not in ('failed', 'released', 'deferred', 'cancelled', 'unstarted', 'interrupted', 'abandoned')
        or outcome = 'deferred' and run_in is null
    then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('job %s has the outcome %s', job_ids[1], pgbaton._quoted(outcome)),
            hint = 'Pass completed, failed, released, interrupted, abandoned, cancelled, unstarted, or deferred with '
                'run_in.';
    elsif outcome in ('failed', 'interrupted', 'abandoned') then
        perform pgbaton._check_messages(messages);
    end if;
    perform pgbaton._check_ids(job_ids), pgbaton._check_duration('run_in', run_in);
    v_spans := pgbaton._detach_jobs(job_ids, (case outcome
        when 'failed' then '{active,cancelling,unknown_retry}'
        when 'unstarted' then '{active,cancelling,unknown_retry}'
        when 'cancelled' then '{cancelling}'
        else '{active,cancelling}'
    end)::pgbaton.job_state[], true, lease_token);
    if outcome = 'unstarted' or lease_token >= pgbaton._first_key_batch_token() then
        perform pgbaton._refund_unstarted(array(
            select s::pgbaton.span from unnest(v_spans) as s
            where s.lo not in (
                select o.job_id from jsonb_to_recordset(outcomes) as o (job_id bigint, rest_started boolean)
                where o.rest_started and o.job_id is not null
            )
        ), outcome = 'unstarted');
    end if;
    if lease_token >= pgbaton._first_key_batch_token() then
        v_unreserved := pgbaton._end_key_batches(v_spans, lease_token);
    end if;
    select
        array_agg(s::pgbaton.span) filter (where s.state <> 'cancelling'),
        array_agg(s::pgbaton.span) filter (where s.state = 'cancelling')
    into v_running, v_cancelled
    from unnest(v_spans) as s;
    -- Without the token, because the key batches were refunded above.
    if v_cancelled is not null then
        perform pgbaton._finish_attempts(
            v_cancelled, case when outcome in ('failed', 'cancelled') then 'stopped_with_retry' else 'stopped' end,
            null, job_ids, case when outcome not in ('deferred', 'interrupted', 'abandoned') then messages end
        );
    end if;
    if v_running is not null then
        perform pgbaton._finish_attempts(v_running, outcome, null, job_ids, messages, stacks, retryable, run_in);
    end if;
    -- Reserved jobs that the caller named went back to the queue with their batch, so their verdict is ok too.
    if outcome in ('released', 'unstarted', 'interrupted', 'abandoned') and cardinality(v_unreserved) > 0 then
        v_spans := v_spans || array(
            select pgbaton._leased_part(s, g.id, g.id, s, s.state)
            from unnest(v_unreserved) as s, generate_series(s.lo, s.hi) as g (id)
            where (g.id in (select unnest(job_ids))) is true
        );
    end if;
    return v_spans;
end;
$$;
