-- For map_rows: starts the retention of dedup ids again if their jobs are live, and returns how many. Otherwise the id
-- of a job that has waited for long would be forgotten as soon as the job has its result. Another producer's job is
-- left alone, unless you may monitor the queue.
-- Raises PB001, PB009, 22004 or 2202E.
create or replace function pgbaton.spark_renew(queue text, dedup_ids text[])
returns bigint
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
    v_now constant timestamptz := pgbaton._now();
    v_count bigint;
begin
    perform pgbaton._check_known_ids(dedup_ids);
    update pgbaton.dedup as d set created_at = v_now
    where d.ctid = any (array(
        select o.ctid
        -- Sorted, as producers lock them.
        from (select u.id from unnest(dedup_ids) as u (id) order by u.id offset 0) as i
        cross join lateral (
            select n.ctid from pgbaton.dedup as n
            where n.queue_id = v_queue.id and n.dedup_id = i.id
                and exists (select from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, n.job_id) offset 0)
                and n.job_id <@ v_readable
            for update of n
        ) as o
    ));
    get diagnostics v_count = row_count;
    return v_count;
end;
$$;
