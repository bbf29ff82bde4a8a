-- The tenants of a queue that have jobs in trouble, by name in byte order. retrying: jobs that have used an attempt and
-- wait for another. failed: dead letters. snoozed: jobs that wait for the end of a snooze. Reads up to 50,000 dead
-- letters of the queue, as many claimable rows, and as many delayed rows in each state.
-- Sends the warning 01B04 if it stopped there: counts may then be too low, and tenants missing. list_tenant_failures
-- says so in its rows.
-- Raises PB001, PB009 or 22004.
create or replace function pgbaton.tenant_failures(queue text)
returns table (name text, retrying bigint, failed bigint, snoozed bigint)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_lower_bounds text[];
begin
    perform pgbaton._require_action(v_queue, 'monitor');
    if not v_queue.has_tenants then
        return;
    end if;
    for name, retrying, failed, snoozed, v_lower_bounds in
        select f.* from pgbaton._tenant_failures(v_queue, null, 50000) as f order by f.name collate "C"
    loop
        if name <> '' and retrying + failed + snoozed > 0 then
            return next;
        end if;
    end loop;
    if v_lower_bounds <> '{}' then
        raise warning using
            errcode = '01B04',
            message = format(
                'counting stopped early in queue "%s", so tenants may be missing and these are lower bounds: %s',
                queue, array_to_string(v_lower_bounds, ', ')
            ),
            hint = 'Use list_tenant_failures, which has a row for each tenant and marks such counts.';
    end if;
end;
$$;
