-- For each queue (or the named one), ordered by name, how long its next job has been claimable; null if none is. With
-- several lanes, it is the longest such wait. Delays, earlier attempts, snoozes, and waits for a key or a parent do not
-- count. Time under a limit or in a paused queue does; jobs under a timed pause are left out. The end of a wait for a
-- key is read from the job before it, so that wait counts once retention has removed that job. Reads the first job of
-- up to 1,000 lanes of each queue. Raises PB001 or PB009.
create or replace function pgbaton.ready_waits(queue text default null)
returns setof pgbaton.ready_wait
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
begin
    return query
    select q.name, greatest(pgbaton._now(), r.since) - r.since
    from pgbaton.queue as q
    cross join lateral pgbaton._queue_ready_since(q) as r (since)
    where v_queue_ids is null or q.id = any (v_queue_ids)
    order by q.name;
end;
$$;
