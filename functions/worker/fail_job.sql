-- Fails the current attempt with a message and returns the new state: retry, or failed if no attempt is left or
-- retryable is false.
-- error_message: what went wrong; not empty. Above 1,048,576 characters it is truncated and marked as such.
-- lease_token: from the claim; required if the job holds a key or its queue has a limit. After the lease has expired,
-- the token stays valid until the job is claimed again or has failed permanently, except under a key_limit and for the
-- reserved jobs of a key batch.
-- retryable: false makes the failure permanent.
-- retry_in: the wait before the next attempt, overriding that of the job or the queue.
-- error_stack: a stack trace of up to 65,536 characters, kept for job_attempts.
-- Raises PB002 (no such job), PB003 (not running), PB004 (lease lost), 22004 or 22023.
create or replace function pgbaton.fail_job(
    job_id bigint,
    error_message text,
    lease_token bigint default null,
    retryable boolean default true,
    retry_in interval default null,
    error_stack text default null
)
returns pgbaton.job_state
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
begin
    perform pgbaton._check_messages(array[error_message]), pgbaton._check_duration('retry_in', retry_in);
    perform pgbaton._finish_attempts(
        pgbaton._detach_or_refuse(job_id, '{active,unknown_retry}', 'fail_job', lease_token),
        'failed', lease_token, array[job_id], array[error_message], array[error_stack], retryable, retry_in
    );
    return pgbaton._state_of(job_id);
end;
$$;
