-- Retries a failed job with the same id, the same position in its key, and extra_attempts more attempts. If it holds
-- its key, the key stays blocked until it has finished. If its key has continued without it, it runs next; under the
-- policies singleton and stately it runs after the key's other jobs. Waits for open producer transactions on such a
-- key.
-- extra_attempts: how many attempts it gets beyond its limit.
-- Raises PB001, PB002 (no such job in the queue), PB003 (not failed), PB006 (the policy allows no further job of the
-- key, or a later job superseded it), 22004 or 22023.
create or replace function pgbaton.retry_job(queue text, job_id bigint, extra_attempts integer default 1)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_span pgbaton.span;
begin
    if extra_attempts is null or extra_attempts not between 0 and 1000000 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('extra_attempts is %s', coalesce(extra_attempts::text, 'null')),
            hint = 'Pass how many attempts to grant beyond the limit, usually 1.';
    end if;
    v_span := pgbaton._detach_operator_job(queue, job_id, array['failed']::pgbaton.job_state[], 'retry_job');
    perform pgbaton._retry_failed_job(v_span, extra_attempts);
    perform pgbaton._audit_spans('retry_job', array[v_span], null);
end;
$$;
