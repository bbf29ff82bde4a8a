-- For map_rows: gives the priority 101 to those of these jobs of the queue that wait for a retry, and returns their
-- ids. Once due, they run before the rows that have not been tried, which have the priority 100. It leaves alone
-- a job of any other priority, and another producer's unless you may monitor the queue.
-- Raises PB001, PB009, PB010 (too many lanes), 22004 or 2202E.
create or replace function pgbaton.spark_retry_first(queue text, job_ids bigint[])
returns bigint[]
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue);
    v_readable constant int8multirange := pgbaton._readable_jobs(v_queue.id);
    v_spans pgbaton.span[];
    v_group record;
    v_moved pgbaton.span[];
begin
    perform pgbaton._check_ids(job_ids);
    job_ids := array(
        select distinct u.id from unnest(job_ids) as u (id)
        cross join lateral pgbaton._live_span(u.id) as s
        where s.queue_id = v_queue.id
            and (select l.priority from pgbaton.lane as l where l.id = s.lane_id) in (100, 101)
            and u.id <@ v_readable
    );
    v_spans := pgbaton._detach_jobs(job_ids, '{retry}');
    -- An operator may have changed a priority before the job was locked. Such a job is put back as it is.
    for v_group in
        select
            (select case l.priority when 100 then 101 else l.priority end from pgbaton.lane as l where l.id = s.lane_id)
            as priority,
            array_agg(s::pgbaton.span) as spans
        from unnest(v_spans) as s
        group by 1
        order by 1
    loop
        perform pgbaton._set_span_priority(v_queue, v_group.spans, v_group.priority);
        if v_group.priority = 101 then
            v_moved := v_group.spans;
        end if;
    end loop;
    return array(select generate_series(s.lo, s.hi) from unnest(v_moved) as s order by 1);
end;
$$;
