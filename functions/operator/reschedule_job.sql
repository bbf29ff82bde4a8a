-- Sets the run_at of an unclaimed, delayed or retrying job. Its attempt count is unchanged.
--
-- Returns ok, or in_line if other jobs of its key are ahead of it or its dependencies have not finished. It then runs
-- after them, and not before run_at, because the order within a key never changes. A job that holds a FIFO key keeps
-- it, so the whole key waits. Within a lane, a job that becomes due is placed behind those that were already claimable.
-- The deadline stays.
-- run_at: when it may run; null or a past time means now.
-- Raises PB001, PB002 (no such job in the queue), PB003 (running, failed or finished: see retry_job), PB009, 22004 or
-- 22023 (run_at outside the years 1 to 9999, or not before the deadline).
create or replace function pgbaton.reschedule_job(queue text, job_id bigint, run_at timestamptz default null)
returns text
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_at constant timestamptz := greatest(pgbaton._check_run_at(run_at, null), pgbaton._now());
    v_span pgbaton.span;
    v_has_parents boolean;
begin
    v_span := pgbaton._detach_operator_job(
        queue, job_id, array['pending', 'waiting', 'retry', 'unknown_retry']::pgbaton.job_state[], 'reschedule_job'
    );
    v_has_parents := pgbaton._set_span_run_at(array[v_span], v_at);
    perform pgbaton._audit('reschedule_job', queue, job_id, v_span.singleton_key, 'to ' || v_at);
    return case when v_span.state = 'waiting' or v_has_parents then 'in_line' else 'ok' end;
end;
$$;
