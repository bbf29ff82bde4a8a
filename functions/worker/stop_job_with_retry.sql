-- Finishes a job that failed while it was being cancelled: it becomes stopped, with its message, and one more retry is
-- counted.
-- error_message: what went wrong; not empty.
-- lease_token: from the claim; required if the job holds a key or its queue has a limit.
-- Raises PB002 (no such job), PB003 (not being cancelled), PB004 (lease lost), 22004 or 22023.
create or replace function pgbaton.stop_job_with_retry(
    job_id bigint, error_message text, lease_token bigint default null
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
    perform pgbaton._check_messages(array[error_message]);
    perform pgbaton._finish_attempts(
        pgbaton._detach_or_refuse(job_id, '{cancelling}', 'stop_job_with_retry', lease_token),
        'stopped_with_retry', lease_token, common_message => error_message
    );
end;
$$;
