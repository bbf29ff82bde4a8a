-- All details of a live or finished job: what was enqueued, its state, last claim, result, last error and progress (100
-- once it has completed).
-- snooze_count: how often it was snoozed, or released with a delay; null if never. The count starts again with the
-- first snooze after a failed attempt.
-- snoozed_since: when the first of these snoozes began.
-- While a snoozed job waits, error_message is the snooze's message, if it has one.
-- Raises PB002 (no such job) or 22004.
create or replace function pgbaton.get_job(job_id bigint)
returns pgbaton.job_info
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
begin
    return pgbaton._job_info(job_id, 'monitor');
end;
$$;
