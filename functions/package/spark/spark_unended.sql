-- Checks whether one of the caller's runs has waiting or running jobs. The earlier jobs that duplicate rows stand for
-- count too, if the caller may read them. Returns null if all have finished, as job_outcomes defines it, and otherwise
-- the position to pass as after in the next call. One call examines at most 1,000 statements or chunks and 50,000
-- duplicates, and then returns the next position.
-- Raises 42704 (no such run), 22004 or 22023.
create or replace function pgbaton.spark_unended(run_id text, after bigint default 0)
returns bigint
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._require_run(run_id);
    v_range pgbaton.enqueue_range;
    v_examined integer := 0;
    v_own bigint;
    v_duplicate bigint;
begin
    for v_range in
        select g.* from pgbaton.enqueue_range as g
        where g.run_id = spark_unended.run_id and g.lo >= after
            and (v_queue_ids is null or g.queue_id = any (v_queue_ids))
        order by g.lo
    loop
        v_examined := v_examined + 1;
        if v_examined > 1000 or exists (
            select from unnest(v_range.los, v_range.his) as r (lo, hi)
            cross join lateral (
                select from pgbaton.span as s
                where pgbaton._overlaps(s.lo, s.hi, r.lo, r.hi) and s.state <> 'failed'
                limit 1
            ) as s
        ) then
            v_own := v_range.lo;
            exit;
        end if;
    end loop;
    with readable as materialized (
        select q.id, pgbaton._readable_jobs(q.id) as job_ids
        from (
            select distinct n.queue_id as id from pgbaton.enqueue_ledger as n where n.run_id = spark_unended.run_id
        ) as q
    )
    select d.job_id into v_duplicate
    from (
        select n.job_id, n.queue_id, row_number() over (order by n.job_id) as ordinal
        from pgbaton.enqueue_duplicate as n
        where n.run_id = spark_unended.run_id and n.job_id between after and coalesce(v_own, 9223372036854775807)
            and (v_queue_ids is null or n.queue_id = any (v_queue_ids))
    ) as d
    where case
        when d.ordinal > 50000 then true
        when exists (
            select from pgbaton.span as s where pgbaton._covers(s.lo, s.hi, d.job_id) and s.state <> 'failed' offset 0
        ) then (select d.job_id <@ r.job_ids from readable as r where r.id = d.queue_id)
    end
    order by d.job_id
    limit 1;
    return coalesce(v_duplicate, v_own);
end;
$$;
