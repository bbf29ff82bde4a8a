-- Puts those of these jobs of the queue that wait for a retry ahead of the jobs that have not been tried, and returns
-- their ids. Spark's process retries a sample with it. It adds one to an even priority, so a repeated call changes
-- nothing more. The jobs still wait for their backoff.
-- Raises PB001, PB009, PB010 (too many lanes), 22004 or 2202E.
create or replace function pgbaton.retry_first(queue text, job_ids bigint[])
returns bigint[]
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue, 'work');
    v_spans pgbaton.span[];
    v_group record;
begin
    perform pgbaton._check_ids(job_ids);
    job_ids := array(
        select distinct u.id from unnest(job_ids) as u (id)
        cross join lateral pgbaton._live_span(u.id) as s
        where s.queue_id = v_queue.id
    );
    v_spans := pgbaton._detach_jobs(job_ids, '{retry}');
    for v_group in
        select
            (select l.priority | 1 from pgbaton.lane as l where l.id = s.lane_id) as priority,
            array_agg(s::pgbaton.span) as spans
        from unnest(v_spans) as s
        group by 1
        order by 1
    loop
        perform pgbaton._set_span_priority(v_queue, v_group.spans, v_group.priority);
    end loop;
    return array(select generate_series(s.lo, s.hi) from unnest(v_spans) as s order by 1);
end;
$$;
