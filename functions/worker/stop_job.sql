-- Finishes a running or recovered job as stopped: it does not run again. In a FIFO queue, the next job of its key then
-- runs.
-- error_message: the reason; may be empty.
-- lease_token: from the claim; required if the job holds a key or its queue has a limit. After the lease has expired,
-- the token stays valid until the job is claimed again or has failed permanently, except under a key_limit and for the
-- reserved jobs of a key batch.
-- Raises PB002 (no such job), PB003 (not running), PB004 (lease lost) or 22004.
create or replace function pgbaton.stop_job(
    job_id bigint, error_message text default '', lease_token bigint default null
)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
begin
    perform pgbaton._finish_attempts(
        pgbaton._detach_or_refuse(job_id, '{active,cancelling,unknown_retry}', 'stop_job', lease_token),
        'stopped', lease_token, common_message => coalesce(error_message, '')
    );
end;
$$;
