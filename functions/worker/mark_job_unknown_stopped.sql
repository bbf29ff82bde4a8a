-- Finishes a job as unknown_stopped, for when it is not known whether it is still running. If it held its key, the next
-- job runs. A late completion by its worker is still accepted.
-- error_message: the reason.
-- lease_token: from the claim; required if the job holds a key or its queue has a limit.
-- Raises PB002 (no such job), PB003 (neither running nor recovered), PB004 (lease lost) or 22004.
create or replace function pgbaton.mark_job_unknown_stopped(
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
        pgbaton._detach_or_refuse(
            job_id, '{active,cancelling,unknown_retry}', 'mark_job_unknown_stopped', lease_token
        ),
        'unknown_stopped', common_message => coalesce(error_message, '')
    );
end;
$$;
