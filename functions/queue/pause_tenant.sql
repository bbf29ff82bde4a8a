-- Stops claims of a tenant's jobs for some time. Running jobs may finish, and new jobs are still accepted. It never
-- shortens a pause; resume_tenant ends one. Returns false if a longer pause was in force.
-- duration: how long, at most 31 days.
-- Sends the warning 01B03 if it misses ready jobs because they were enqueued before set_tenant_mode.
-- Raises PB001, PB003 (the queue has no tenants), PB009, 22004 or 22023.
create or replace function pgbaton.pause_tenant(queue text, tenant text, duration interval)
returns boolean
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_is_longer boolean;
begin
    perform pgbaton._require_action(v_queue, 'operate'), pgbaton._check_tenant(v_queue, tenant);
    if (duration > '0' and duration <= '31 days') is not true then
        raise exception using
            errcode = case when duration is null then 'null_value_not_allowed' else 'invalid_parameter_value' end,
            message = format('duration of %s is out of range', coalesce(duration::text, 'null')),
            hint = 'Pass an interval above 0, at most 31 days.';
    end if;
    v_is_longer := pgbaton._add_timed_pause(v_queue, tenant, duration, null);
    perform pgbaton._warn_of_older_jobs(v_queue, tenant);
    return v_is_longer;
end;
$$;
