-- Applies the changes of set_queue_limits. A null removes a limit.
create or replace function pgbaton._write_queue_limits(queue pgbaton.queue, changes jsonb)
returns void
language plpgsql volatile
as $$
declare
    v_old constant pgbaton.queue_info := pgbaton._queue_limits(queue.id);
    v_new constant pgbaton.queue_info := jsonb_populate_record(v_old, changes);
    v_has_key_row constant boolean := exists (
        select from pgbaton.queue_limit as l where l.queue_id = queue.id and l.kind = 'key'
    );
    v_locked pgbaton.queue;
    v_is_changed boolean;
    v_are_keys_changed boolean;
begin
    if v_new.max_running not between 1 and 1000 or v_new.key_limit not between 1 and 1000 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = case
                when v_new.max_running not between 1 and 1000
                    then format('max_running of %s is out of range', v_new.max_running)
                else format('key_limit of %s is out of range', v_new.key_limit)
            end,
            hint = 'Pass 1 to 1000, or reset it for no limit. To start no jobs at all, call pgbaton.pause_queue().';
    end if;
    perform pgbaton._check_rate('rate', v_new.rate_count, v_new.rate_interval, v_new.rate_burst, 1000000);
    perform pgbaton._check_rate('key_rate', v_new.key_rate_count, v_new.key_rate_interval, v_new.key_rate_burst, 100);
    v_locked := pgbaton._lock_queue_limits(queue.name, v_new.max_running, v_new.key_limit);
    if v_new.key_limit is not null and v_locked.policy <> 'singleton' then
        raise exception using
            errcode = 'PB003',
            message = format(
                'queue "%s" has the policy %s, which does not support key_limit', queue.name, v_locked.policy
            ),
            hint = 'key_limit requires the policy singleton, where it sets how many jobs of a key may run '
                'concurrently.';
    elsif v_new.key_rate_count is not null and v_locked.policy not in ('fifo', 'singleton') then
        raise exception using
            errcode = 'PB003',
            message = format(
                'queue "%s" has the policy %s, which does not support per-key rate limits', queue.name, v_locked.policy
            ),
            hint = 'Per-key rate limits require the policy fifo or singleton.';
    end if;
    select bool_or(c.is_changed), bool_or(c.is_changed) filter (where c.kind in ('key', 'key_rate', 'key_burst'))
    into v_is_changed, v_are_keys_changed
    from (
        select l.kind, pgbaton._set_limit(queue.id, l.kind, l.size, l.refill) as is_changed
        from (
            values
            ('running'::pgbaton.limit_kind, v_new.max_running, null::interval),
            -- A removed key_limit is stored as 1, the policy's default, because jobs may still run in its slots.
            ('key', case when v_new.key_limit > 1 then v_new.key_limit when v_has_key_row then 1 end, null),
            ('rate', v_new.rate_count, v_new.rate_interval),
            ('key_rate', v_new.key_rate_count, v_new.key_rate_interval),
            (
                'burst', nullif(v_new.rate_burst, v_new.rate_count),
                v_new.rate_interval * (nullif(v_new.rate_burst, v_new.rate_count)::float8 / v_new.rate_count)
            ),
            (
                'key_burst', nullif(v_new.key_rate_burst, v_new.key_rate_count),
                v_new.key_rate_interval
                * (nullif(v_new.key_rate_burst, v_new.key_rate_count)::float8 / v_new.key_rate_count)
            )
        ) as l (kind, size, refill)
        offset 0
    ) as c;
    if not v_is_changed then
        return;
    end if;
    update pgbaton.queue as q set is_limited = pgbaton._has_limits(q.id) where q.id = _write_queue_limits.queue.id;
    perform nextval('pgbaton.edge_seq');  -- for _has_dependencies_or_limits
    if v_are_keys_changed then
        perform pgbaton._resume_throttled_jobs(queue.id, pgbaton._now());
    end if;
    if v_new.key_rate_count is null then
        delete from pgbaton.key_start as k where k.queue_id = queue.id;
    end if;
    if coalesce(v_old.key_limit, 1) <> coalesce(v_new.key_limit, 1) then
        perform pgbaton._apply_key_limit(queue.id);
    end if;
    perform pgbaton._wake_queues(array[queue.id]);
end;
$$;
