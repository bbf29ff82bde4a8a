-- For map_rows: frees dedup ids, so that their rows can be enqueued again, and returns how many. job_ids has the job of
-- each, as spark_lookup gave it. An id stays if that job is live, or if the id now belongs to another job. So does
-- that of another producer's job, unless you may monitor the queue.
-- Raises PB001, PB009, 22004, 22023 or 2202E.
create or replace function pgbaton.spark_forget(queue text, dedup_ids text[], job_ids bigint[])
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
    v_count bigint;
begin
    perform pgbaton._check_ids(job_ids), pgbaton._check_known_ids(dedup_ids, job_ids);
    delete from pgbaton.dedup as d
    where d.ctid = any (array(
        select o.ctid
        -- Sorted, as producers lock them.
        from (select u.* from unnest(dedup_ids, job_ids) as u (id, job_id) order by u.id offset 0) as i
        cross join lateral (
            select n.ctid from pgbaton.dedup as n
            where n.queue_id = v_queue.id and n.dedup_id = i.id and n.job_id + 0 = i.job_id
                and not exists (select from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, i.job_id) offset 0)
                and i.job_id <@ v_readable
            for update of n
        ) as o
    ));
    get diagnostics v_count = row_count;
    return v_count;
end;
$$;
