-- Waits up to max_wait (0 to 1 day) for all of these jobs to finish, then returns what job_outcomes returns. Unfinished
-- jobs have no row; call again to keep waiting. It polls after 10 ms and backs off to twice a second, so it needs no
-- cooperation from other sessions.
--
-- Use it for psql and short waits: like any long statement, it holds back vacuum. Clients should poll with a max_wait
-- of 0 instead. Commit the enqueue first, because workers cannot see uncommitted jobs.
-- max_wait: the longest wait.
-- Raises 22004, 22023 or 2202E, or 55000 above READ COMMITTED when a job has not finished.
create or replace function pgbaton.wait_for_outcomes(job_ids bigint[], max_wait interval default '30 seconds')
returns setof pgbaton.job_outcome
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
begin
    return query select * from pgbaton._await_outcomes(job_ids, max_wait, null);
end;
$$;
