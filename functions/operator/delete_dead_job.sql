-- Discards a dead letter: it moves to history as deleted, and a key that it held is unblocked.
-- Raises PB002 (no such job), PB003 (not failed) or 22004.
create or replace function pgbaton.delete_dead_job(job_id bigint)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_info constant pgbaton.job_info := pgbaton._job_info(job_id, 'operate');
    v_span constant pgbaton.span := pgbaton._detach_operator_job(
        v_info.queue, job_id, array['failed']::pgbaton.job_state[], 'delete_dead_job'
    );
begin
    perform pgbaton._discard_spans(array[v_span], 'delete_dead_job', null);
end;
$$;
