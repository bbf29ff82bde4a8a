-- The row of get_queue and list_queues. is_observer: also the description, and how far the limits are used.
create or replace function pgbaton._queue_info(queue pgbaton.queue, is_observer boolean)
returns pgbaton.queue_info
language plpgsql stable
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_info pgbaton.queue_info;
begin
    if queue.is_limited then
        v_info := pgbaton._queue_limits(queue.id);
        v_info.rate_burst := coalesce(v_info.rate_burst, v_info.rate_count);
        v_info.key_rate_burst := coalesce(v_info.key_rate_burst, v_info.key_rate_count);
    end if;
    v_info.queue := queue.name;
    v_info.policy := queue.policy;
    v_info.on_exhausted := queue.on_exhausted;
    v_info.max_attempts := queue.max_attempts;
    v_info.retry_delay := queue.retry_delay;
    v_info.retry_backoff := queue.retry_backoff;
    v_info.retry_delay_max := queue.retry_delay_max;
    v_info.backoff_schedule := queue.backoff_schedule;
    v_info.lease := queue.lease;
    v_info.retention := queue.retention;
    v_info.dead_letter_retention := queue.dead_letter_retention;
    v_info.max_lanes := queue.max_lanes;
    v_info.is_paused := queue.is_paused;
    v_info.created_at := queue.created_at;
    v_info.longest_wait := pgbaton._queue_setting(queue.id, 'longest_wait')::interval;
    v_info.max_lost_leases := pgbaton._queue_setting(queue.id, 'max_lost_leases')::integer;
    v_info.keys_are_labels := pgbaton._are_labels(queue, 'keys');
    v_info.tenants_are_labels := pgbaton._are_labels(queue, 'tenants');
    v_info.has_tenants := queue.has_tenants;
    v_info.has_rate_limit := num_nonnulls(v_info.rate_count, v_info.key_rate_count) > 0
        or pgbaton._has_tenant_rate(queue.id);
    select p.ends_at into v_info.paused_until from pgbaton._paused_until(queue.id, '', v_now) as p;
    select l.max_running, l.rate_count, l.rate_interval
    into v_info.tenant_max_running, v_info.tenant_rate_count, v_info.tenant_rate_interval
    from pgbaton._tenant_limit(queue.id, '') as l;
    if not is_observer then
        return v_info;
    end if;
    v_info.description := queue.description;
    if queue.is_limited then
        v_info.next_start_at := pgbaton._next_start(queue.id, v_now);
        select (select count(*) from pgbaton._permits(l, v_now) as p where p.used > 0) into v_info.running
        from pgbaton.queue_limit as l
        where l.queue_id = queue.id and l.kind = 'running';
    end if;
    return v_info;
end;
$$;
