-- Sets the limits of one tenant or, if tenant is null, of each tenant that has none of its own. They are exact across
-- all workers, and apply in addition to the limits of the queue. A call without limits removes them.
-- tenant: its name; null for each tenant without limits of its own.
-- max_running: how many of its jobs may run at once, 1 to 1000; null is no limit. Jobs that are already running count.
-- rate_count: how many of its jobs may start within rate_interval, as in set_queue_limits; null is no limit. It counts
-- the starts since the tenant has had a rate.
-- rate_interval: the length of that sliding window.
--
-- Waits for other calls that change the queue, and for its claims in progress. The first max_running in a queue also
-- waits for open producer transactions, and then reads all live jobs.
-- Sends the warning 01B03 if it misses ready jobs because they were enqueued before set_tenant_mode.
-- Raises PB001, PB003 (the queue has no tenants), PB009, 22004, 22023 or 40001.
create or replace function pgbaton.set_tenant_limits(
    queue text,
    tenant text default null,
    max_running integer default null,
    rate_count integer default null,
    rate_interval interval default null
)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._begin_queue_change(queue);
    v_name constant text := coalesce(tenant, '');
    v_old pgbaton.tenant_limit;
    v_new pgbaton.tenant_limit;
    v_whose constant text := coalesce('tenant "' || nullif(tenant, '') || '"', 'each tenant');
begin
    perform pgbaton._check_tenant(v_queue, coalesce(tenant, 'default'));
    if max_running is not null then
        perform pgbaton._check_max_rows('max_running', max_running, 1000);
    end if;
    perform pgbaton._check_rate('rate', rate_count, rate_interval, null, 1000000);
    perform pgbaton._lock_queue_limits(queue, case when not exists (
        select from pgbaton.tenant_limit as l where l.queue_id = v_queue.id and l.max_running is not null
    ) then max_running end, (
        select l.size from pgbaton.queue_limit as l where l.queue_id = v_queue.id and l.kind = 'key'  -- unchanged
    ));
    select l.* into v_old from pgbaton.tenant_limit as l where l.queue_id = v_queue.id and l.tenant = v_name;
    if (v_old.max_running, v_old.rate_count, v_old.rate_interval)
        is not distinct from (max_running, rate_count, rate_interval)
    then
        return;
    end if;
    delete from pgbaton.tenant_limit as l where l.queue_id = v_queue.id and l.tenant = v_name;
    insert into pgbaton.tenant_limit as l (queue_id, max_running, rate_count, rate_interval, tenant)
    select v_queue.id, max_running, rate_count, rate_interval, v_name
    where num_nonnulls(max_running, rate_count) > 0
    returning l.* into v_new;
    if found then
        perform pgbaton._warn_of_older_jobs(v_queue, tenant);
    end if;
    update pgbaton.queue as q set is_limited = pgbaton._has_limits(q.id) where q.id = v_queue.id;
    perform nextval('pgbaton.edge_seq'), nextval('pgbaton.hold_seq');
    perform pgbaton._apply_tenant_limits(v_queue.id, tenant);
    perform pgbaton._wake_queues(array[v_queue.id]);
    perform pgbaton._audit_change('set_tenant_limits', queue, nullif(concat_ws(
        ', ', tenant, 'max_running ' || max_running, 'rate ' || rate_count || ' per ' || rate_interval
    ), ''), pgbaton._tenant_limit_changes(v_name, v_old, v_new), changed_values => pgbaton._changed_value(
        'max_running of ' || v_whose, v_old.max_running::text, null, v_new.max_running::text, null
    ) || pgbaton._changed_value(
        'rate of ' || v_whose, v_old.rate_count::text, v_old.rate_interval, v_new.rate_count::text, v_new.rate_interval
    ));
end;
$$;
