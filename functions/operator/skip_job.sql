-- Discards a failed job: it moves to history as failed and skipped, the next job of its key runs, and the audit log
-- records the reason.
-- Raises PB001, PB002 (no such job in the queue), PB003 (not failed) or 22004.
create or replace function pgbaton.skip_job(queue text, job_id bigint, reason text default null)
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
        queue, job_id, array['failed']::pgbaton.job_state[], 'skip_job'
    );
begin
    perform pgbaton._discard_spans(array[v_span], 'skip_job', reason);
end;
$$;
