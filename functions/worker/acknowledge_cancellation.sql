-- Acknowledges a cancellation: the job becomes stopped if it was executing, otherwise unknown_stopped, and the next job
-- of its key runs.
-- was_executing: true if the worker had the job, and false if it did not know it.
-- lease_token: from the claim; required if the job holds a key or its queue has a limit.
-- Raises PB002 (no such job), PB003 (not being cancelled), PB004 (lease lost) or 22004.
create or replace function pgbaton.acknowledge_cancellation(
    job_id bigint, was_executing boolean, lease_token bigint default null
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
    if was_executing is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'was_executing is null',
            hint = 'Pass true when the worker was running the job, false when it did not know it.';
    end if;
    perform pgbaton._finish_attempts(
        pgbaton._detach_or_refuse(job_id, '{cancelling}', 'acknowledge_cancellation', lease_token),
        case when was_executing then 'stopped' else 'unknown_stopped' end, lease_token
    );
end;
$$;
