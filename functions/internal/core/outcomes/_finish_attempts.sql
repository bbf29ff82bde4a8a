-- The transition for every attempt that a worker ends without completing it: stores the error messages and moves the
-- detached spans to their next state.
-- outcome: failed, released, deferred, unstarted, interrupted, abandoned, stopped, stopped_with_retry (which counts a
-- retry) or unknown_stopped.
-- lease_token: if it is that of a key batch, the jobs reserved behind these stop counting against rates. Null skips
-- this.
-- job_ids, messages, common_message: see _record_errors. A failure needs an entry of messages for each job.
-- The messages of deferred jobs are no errors; see _store_snoozes.
-- stacks, retryable: for a failure. run_in: the wait before the job may run again; null for the default.
create or replace function pgbaton._finish_attempts(
    spans pgbaton.span[], outcome text, lease_token bigint default null, job_ids bigint[] default null,
    messages text[] default null, stacks text[] default null, retryable boolean default true,
    run_in interval default null, common_message text default null
)
returns void
language plpgsql volatile
as $$
declare
    v_last pgbaton.span[];
    v_span pgbaton.span;
begin
    if lease_token >= pgbaton._first_key_batch_token() then
        perform pgbaton._refund_unstarted(spans, false);
    end if;
    -- _fail records its own messages, since it decides for each job whether a retry is counted.
    if outcome not in ('failed', 'deferred', 'interrupted', 'abandoned')
        and (messages is not null or common_message is not null)
    then
        perform pgbaton._record_errors(spans, job_ids, messages, common_message, outcome = 'stopped_with_retry');
    end if;
    case outcome
        when 'failed' then
            perform pgbaton._fail(spans, job_ids, messages, coalesce(retryable, true), run_in, stacks);
        when 'released', 'deferred' then
            -- First, so that the error wins if a stately queue has to fail the job.
            if outcome = 'deferred' or run_in > '0' then
                perform pgbaton._store_snoozes(spans, job_ids, case when outcome = 'deferred' then messages end);
            end if;
            perform pgbaton._release(spans, run_in);
        when 'interrupted' then
            v_last := pgbaton._release_unless_last(spans, null);
            if v_last is not null then
                perform pgbaton._fail(v_last, job_ids, messages, false, null, stacks);
            end if;
        when 'abandoned' then
            -- The handler runs on until its process has ended, a moment after this call.
            foreach v_span in array coalesce(pgbaton._release_unless_last(spans, '1 second'), '{}') loop
                perform pgbaton._recover(array[v_span], messages[array_position(job_ids, v_span.lo)]);
            end loop;
        when 'unstarted' then
            perform pgbaton._unclaim(spans);
        when 'stopped', 'stopped_with_retry' then
            perform pgbaton._archive(spans, 'stopped');
        when 'unknown_stopped' then
            perform pgbaton._archive(spans, 'unknown_stopped');
    end case;
end;
$$;
