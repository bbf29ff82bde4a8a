-- For map_rows: the dedup id of each row's latest job, with one result row for each of row_ids in the given order. A
-- row is first sent under its own id, and with other values under "sha256:ROW:VALUES", where ROW is the hash of its id.
-- latest_id: the one of these that was sent or renewed last; the row's own id if the queue knows none.
-- is_overtaken: that job has completed, but the effect of another job of the row may be newer. The other one completed
-- later or, if no key kept them in order, while the latest was running.
-- dead_letters: the row's other jobs that have failed and could be retried.
-- Other producers' jobs are left out, unless you may monitor the queue.
-- Raises PB001, PB009, 22004 or 2202E.
create or replace function pgbaton.spark_latest(queue text, row_ids text[])
returns table (row_id text, latest_id text, is_overtaken boolean, dead_letters bigint[])
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_readable constant int8multirange := pgbaton._readable_jobs(v_queue.id);
    v_ids text[];  -- those of one row, the latest first
    v_jobs bigint[];
begin
    perform pgbaton._require_action(v_queue, 'enqueue');
    perform pgbaton._check_known_ids(row_ids);
    for row_id, v_ids, v_jobs in
        select u.id, k.ids, k.jobs
        from unnest(row_ids) with ordinality as u (id, ordinal)
        cross join lateral (
            select 'sha256:' || encode(sha256(convert_to(u.id, 'UTF8')), 'hex') || ':' offset 0
        ) as p (prefix)
        cross join lateral (
            select
                array_agg(d.dedup_id order by d.created_at desc, d.job_id desc) as ids,
                array_agg(d.job_id order by d.created_at desc, d.job_id desc) as jobs
            from (
                select n.* from pgbaton.dedup as n where n.queue_id = v_queue.id and n.dedup_id = u.id
                union all
                -- The index has the database's collation. In Danish and Norwegian, "aa" comes after "z".
                select n.* from pgbaton.dedup as n
                where n.queue_id = v_queue.id and starts_with(n.dedup_id || '', p.prefix)
                    and n.dedup_id between p.prefix and greatest(p.prefix || 'z', p.prefix || repeat('a', 66))
            ) as d
            where d.job_id <@ v_readable
        ) as k
        order by u.ordinal
    loop
        latest_id := coalesce(v_ids[1], row_id);
        is_overtaken := false;
        dead_letters := '{}';
        if cardinality(v_jobs) > 1 then
            is_overtaken := pgbaton._is_overtaken(v_queue, v_jobs[1], v_jobs[2:]);
            dead_letters := array(
                select j.id from unnest(v_jobs[2:]) as j (id)
                cross join lateral pgbaton._live_span(j.id) as s
                where s.state = 'failed'
                order by j.id
            );
        end if;
        return next;
    end loop;
end;
$$;
