-- How many jobs of each queue (or the named one) missed their deadline, ordered by name. job_totals counts the same
-- jobs as unscheduled or stopped.
-- expired: since the queue was created, whatever its retention. last_day: in the last 24 to 25 hours.
-- Raises PB001 or PB009.
create or replace function pgbaton.expiry_stats(queue text default null)
returns setof pgbaton.expiry_stat
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
    v_now constant timestamptz := pgbaton._now();
begin
    return query
    select q.name, c.jobs, c.last_day, c.last_expired_at
    from pgbaton.queue as q
    cross join lateral pgbaton._expiry_counts(q.id, v_now) as c
    where v_queue_ids is null or q.id = any (v_queue_ids)
    order by q.name;
end;
$$;
