-- wait_for_outcomes for producers: it shows only jobs that were enqueued with the result_header of this token, in
-- queues in which you may enqueue. Any other job is returned at once with a state of null, like one that does not
-- exist.
--
-- A replaced job has the outcome of its replacement, under its own id, if that was enqueued with the same token.
-- token: the secret that result_header was given.
-- max_wait: 0 to 1 day; jobs that have not finished by then have no row. Commit the enqueue first.
-- Raises 22004, 22023 or 2202E, or 55000 above read committed when a job has not finished.
create or replace function pgbaton.wait_for_results(
    job_ids bigint[], token text, max_wait interval default '30 seconds'
)
returns setof pgbaton.job_outcome
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_header constant jsonb := pgbaton.result_header(token);
begin
    return query select * from pgbaton._await_outcomes(job_ids, max_wait, v_header);
end;
$$;
