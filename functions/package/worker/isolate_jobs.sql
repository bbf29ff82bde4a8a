-- For a worker whose jobs failed together for an unknown one of them: divides them into up to ten cohorts, numbered in
-- the order given, and returns how many jobs the claim still held. Release the jobs afterwards, and use isolated_jobs
-- to run one cohort at a time. A cohort lasts until its job finishes.
-- job_ids: the suspects, in the order in which they run.
-- Raises 2202E or 22004.
create or replace function pgbaton.isolate_jobs(job_ids bigint[], lease_token bigint)
returns integer
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
    v_job_ids bigint[];
begin
    perform pgbaton._check_ids(job_ids), pgbaton._check_token(lease_token);
    with held as materialized (
        select generate_series(s.lo, s.hi) as id from pgbaton.span as s
        where s.lease_token = isolate_jobs.lease_token and (v_allowed is null or s.queue_id = any (v_allowed))
    )
    select array(
        select j.id from unnest(job_ids) with ordinality as j (id, ordinal)
        where (j.id in (select h.id from held as h)) is true
        group by j.id
        order by min(j.ordinal)
    ) into v_job_ids;
    return pgbaton._assign_cohorts(v_job_ids);
end;
$$;
