-- The jobs of each queue (or the named one) that expired after an attempt in the last day, grouped by cause as in
-- failure_causes, the most frequent first. last_error is that of last_job_id; null if it only snoozed, or is deleted.
-- max_jobs: it reads this many of the latest of each queue, up to 1,000,000.
-- Raises PB001, PB009 or 22023.
create or replace function pgbaton.expiry_causes(queue text default null, max_jobs integer default 1000)
returns setof pgbaton.expiry_cause
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
    v_since constant timestamptz := pgbaton._now() - interval '24 hours';
begin
    perform pgbaton._check_max_rows('max_jobs', max_jobs, 1000000);
    return query
    select q.name, c.*
    from pgbaton.queue as q
    cross join lateral pgbaton._expiry_causes(q.id, v_since, max_jobs) as c
    where v_queue_ids is null or q.id = any (v_queue_ids)
    order by c.jobs desc, q.name, c.cause;
end;
$$;
