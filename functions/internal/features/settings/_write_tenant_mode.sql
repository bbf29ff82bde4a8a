-- Applies set_tenant_mode.
create or replace function pgbaton._write_tenant_mode(queue pgbaton.queue, enabled boolean)
returns void
language plpgsql volatile
as $$
begin
    if enabled is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'enabled is null',
            hint = 'Pass true or false.';
    end if;
    if queue.has_tenants and not enabled then
        perform pgbaton._lock_tenant_limits(queue);
        delete from pgbaton.tenant_limit as l where l.queue_id = queue.id;
        delete from pgbaton.timed_pause as p
        where p.queue_id = queue.id and p.tenant > '' and p.ends_at > pgbaton._now();
        perform pgbaton._reopen_tenants(queue.id, null);
        perform pgbaton._wake_queues(array[queue.id]);
    elsif enabled and not queue.has_tenants then  -- the pauses that _paused_until has ignored
        delete from pgbaton.timed_pause as p where p.queue_id = queue.id and p.tenant > '';
    end if;
    if not enabled then
        perform pgbaton._declare_labels(queue.id, 'tenants');
    end if;
    if enabled = queue.has_tenants then
        perform pgbaton._lock_queue_shared(queue.name, 'operate');  -- raises 40001 if changed since the snapshot
        return;
    end if;
    -- A schedule with several tenants would fail at each run.
    perform pgbaton._check_tenant_tags(queue, s.tags) from pgbaton.schedule as s
    where enabled and s.queue_id = queue.id;
    perform pgbaton._await_queue_row(queue.name);
    update pgbaton.queue as q set has_tenants = enabled, is_limited = pgbaton._has_limits(q.id)
    where q.id = _write_tenant_mode.queue.id;
end;
$$;
