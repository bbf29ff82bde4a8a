-- Counts the live jobs of one of the caller's runs by status, as queue_progress does for queues. It tells jobs that
-- workers will reach from those that are blocked until an operator acts. The earlier jobs that duplicate rows stand for
-- count too, if the caller may read them.
-- Raises 42704 (no such run), 22004 or 22023.
create or replace function pgbaton.spark_progress(run_id text)
returns setof pgbaton.job_progress
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._require_run(run_id);
    v_los bigint[];
    v_his bigint[];
begin
    select array_agg(r.lo), array_agg(r.hi) into v_los, v_his
    from (
        select o.lo, o.hi from pgbaton.enqueue_range as g
        cross join lateral unnest(g.los, g.his) as o (lo, hi)
        where g.run_id = spark_progress.run_id and (v_queue_ids is null or g.queue_id = any (v_queue_ids))
        union
        select d.id, d.id from pgbaton._run_duplicates(run_id, v_queue_ids, 0, 9223372036854775807) as d
        where d.state = 'failed' or (d.state is not null and d.ended_at is null)
    ) as r;
    return query select p.* from pgbaton._progress(null, v_los, v_his, null, null, 'enqueue') as p;
end;
$$;
