-- Unblocks a key manually and records the reason in the audit log. A failed holder is skipped. A running holder is
-- taken from its worker and runs again, or fails if that was its last attempt. A delayed holder runs now. No job
-- overtakes an earlier job of its key that is still to run.
-- queue: one with the policy fifo, singleton or stately.
-- reason: for the audit log; not empty.
-- Raises PB001, PB003 (the queue's policy keeps no order, or the holder waits for other jobs: see stop_waiting), 22004
-- or 22023.
create or replace function pgbaton.reset_fifo_key(queue text, singleton_key text, reason text)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_keyed_queue(queue, singleton_key);
    v_span constant pgbaton.span := pgbaton._key_holder(v_queue.id, singleton_key);
begin
    if coalesce(reason, '') = '' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'reason is null or empty',
            hint = 'Pass a reason for the audit log.';
    end if;
    if v_span.lo is null then
        -- The key has no holder. The next claim checks whether a waiting job should get it.
        perform pgbaton._add_key_events(array[v_queue.id], array[singleton_key]);
    elsif v_span.state = 'failed' then
        perform pgbaton._archive(
            pgbaton._detach_jobs(array[v_span.lo], array['failed']::pgbaton.job_state[]), 'failed', 'skipped'
        );
    elsif v_span.state in ('active', 'cancelling') then
        perform pgbaton._recover(
            pgbaton._detach_jobs(array[v_span.lo], array['active', 'cancelling']::pgbaton.job_state[]), reason
        );
    elsif pgbaton._waits_for_parents(v_span.run_at) then
        raise exception using
            errcode = 'PB003',
            message = format('job %s, which holds key "%s", waits for other jobs', v_span.lo, singleton_key),
            hint = format('pgbaton.stop_waiting(%L, %s) lets it run regardless.', queue, v_span.lo);
    else
        perform pgbaton._reinsert_claimable(
            pgbaton._detach_jobs(array[v_span.lo], array['pending', 'retry', 'unknown_retry']::pgbaton.job_state[]),
            v_span.state, pgbaton._now()
        );
    end if;
    perform pgbaton._audit('reset_fifo_key', queue, v_span.lo, singleton_key, reason);
end;
$$;
