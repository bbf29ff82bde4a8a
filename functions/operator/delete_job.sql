-- Removes a job that is not running from its queue and keeps it in history as deleted; delete_jobs erases history too.
-- A failed job stays failed, one that never ran becomes unscheduled, and one between attempts becomes stopped. If it
-- held its key, the next job runs.
-- Raises PB001, PB002 (no such job in the queue), PB003 (running or finished) or 22004.
create or replace function pgbaton.delete_job(queue text, job_id bigint)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_span constant pgbaton.span := pgbaton._detach_operator_job(
        queue, job_id,
        array['failed', 'waiting', 'pending', 'retry', 'unknown_retry']::pgbaton.job_state[], 'delete_job'
    );
begin
    perform pgbaton._discard_spans(array[v_span], 'delete_job', null);
end;
$$;
