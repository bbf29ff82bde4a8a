-- What this or an earlier attempt of a running job last reported, so that its worker can resume there. Returns one
-- row, with null for each value that was never reported.
-- progress: in percent, 0 to 100.
-- May be null: progress, current_stage, events_count.
-- Raises PB002 (no such job), PB003 (not running), PB004 (lease lost) or 22004.
create or replace function pgbaton.last_progress(job_id bigint, lease_token bigint)
returns table (progress integer, current_stage text, events_count integer)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_span constant pgbaton.span := pgbaton._live_span(job_id);
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
begin
    perform pgbaton._check_token(lease_token);
    if v_span.lo is null or v_span.queue_id <> all (v_allowed)
        or v_span.state not in ('active', 'cancelling')
            and not pgbaton._is_reserved(v_span.state, v_span.lease_token, v_span.queue_id, v_span.singleton_key)
        or v_span.lease_token <> last_progress.lease_token
    then
        perform pgbaton._raise_refusal(job_id, 'last_progress', true, lease_token);
    end if;
    select r.progress, r.current_stage, r.events_count into progress, current_stage, events_count
    from pgbaton.job_report as r
    where r.job_id = last_progress.job_id;
    return next;
end;
$$;
