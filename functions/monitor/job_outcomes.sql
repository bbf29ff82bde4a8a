-- The outcomes of those of these jobs that have finished, each once and in the given order; waiting and running jobs
-- have no row. A dead letter counts as finished, with the state failed, until an operator retries it. The state is null
-- for a job that does not exist, was never committed, is past retention, or is in a queue that you cannot access.
-- Raises 22004 (a null id) or 2202E.
create or replace function pgbaton.job_outcomes(job_ids bigint[])
returns setof pgbaton.job_outcome
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_visible_ids bigint[];
begin
    perform pgbaton._check_ids(job_ids);
    v_visible_ids := pgbaton._granted_ids(job_ids, 'monitor');
    return query select * from pgbaton._job_outcomes(job_ids, v_visible_ids);
end;
$$;
