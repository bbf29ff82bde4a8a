-- Turns fairness between tenants on or off. On: a tag "tenant:NAME" names the tenant of a new job; without one it is
-- "default". Tenants with claimable jobs take turns, whatever their backlog, and do not count against max_lanes.
-- Off: removes the limits and pauses of tenants. Either way, jobs that are already enqueued keep their place.
-- Off also declares that such tags are only labels, even if it was never on. Until either call, the queue refuses them.
-- enabled: on or off.
-- Raises PB001, PB009, 22004, 22023 (a schedule of the queue has several tenants) or 40001.
create or replace function pgbaton.set_tenant_mode(queue text, enabled boolean default true)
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
    v_removed text;
begin
    if enabled is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'enabled is null',
            hint = 'Pass true or false.';
    end if;
    if v_queue.has_tenants and not enabled then
        perform pgbaton._lock_tenant_limits(v_queue);
        with removed as (delete from pgbaton.tenant_limit as l where l.queue_id = v_queue.id returning l.tenant, l)
        select string_agg(pgbaton._tenant_limit_changes(r.tenant, r.l, null), '; ' order by r.tenant) into v_removed
        from removed as r;
        delete from pgbaton.timed_pause as p
        where p.queue_id = v_queue.id and p.tenant > '' and p.ends_at > pgbaton._now();
        perform pgbaton._reopen_tenants(v_queue.id, null);
        perform pgbaton._wake_queues(array[v_queue.id]);
    elsif enabled and not v_queue.has_tenants then  -- the pauses that _paused_until has ignored
        delete from pgbaton.timed_pause as p where p.queue_id = v_queue.id and p.tenant > '';
    end if;
    if not enabled then
        if pgbaton._declare_labels(v_queue.id, 'tenants') and not v_queue.has_tenants then
            perform pgbaton._audit_change('set_tenant_mode', queue, 'false', 'tenants from refused to labels');
        end if;
    end if;
    if enabled = v_queue.has_tenants then
        perform pgbaton._lock_queue_shared(queue, 'operate');  -- raises 40001 if it has changed since the snapshot
        return;
    end if;
    -- A schedule with several tenants would fail at each run.
    perform pgbaton._check_tenant_tags(v_queue, s.tags) from pgbaton.schedule as s
    where enabled and s.queue_id = v_queue.id;
    perform pgbaton._await_queue_row(queue);
    update pgbaton.queue as q set has_tenants = enabled, is_limited = pgbaton._has_limits(q.id) where q.id = v_queue.id;
    perform pgbaton._audit_change('set_tenant_mode', queue, enabled::text, concat_ws(
        '; ', 'tenants from ' || case when enabled then 'off to on' else 'on to off' end, v_removed
    ));
end;
$$;
