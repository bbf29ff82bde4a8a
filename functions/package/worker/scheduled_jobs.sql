-- The jobs that a schedule enqueued, among the first 100 that occupy a key or wait for it, by id. A worker with a
-- periodic task checks whether it can run them, and passes the answer to report_leftovers. Nothing is leased:
-- lease_token is 0, and claimed_at and lease_until are the current time.
-- singleton_key: that of the task; null for none.
-- Raises PB001, PB009 or 22004.
create or replace function pgbaton.scheduled_jobs(queue text, singleton_key text default null)
returns setof pgbaton.claimed_job
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_now constant timestamptz := pgbaton._now();
begin
    perform pgbaton._require_action(v_queue, 'work');
    return query
    select
        (s.job).id, v_queue.name, (s.lane).job_type, (s.lane).tags, (s.lane).priority, (s.job).singleton_key,
        (s.span).attempt, pgbaton._max_attempts((s.job).options, v_queue.max_attempts, (s.span).extra_attempts),
        (s.job).payload, (s.job).created_at, nullif((s.span).run_at, 'infinity'), v_now, v_now, 0::bigint,
        ((s.job).options).headers
    from pgbaton._scheduled_jobs(v_queue.id, coalesce(singleton_key, '')) as s
    order by (s.job).id;
end;
$$;
