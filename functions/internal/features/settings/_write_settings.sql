-- Applies the changes of update_queue. A null restores the default of create_queue, unless unlimited names the setting.
create or replace function pgbaton._write_settings(queue pgbaton.queue, changes jsonb, unlimited text[])
returns void
language plpgsql volatile
as $$
declare
    v_defaults constant jsonb := jsonb_build_object(
        'on_exhausted', 'block', 'max_attempts', 20, 'retry_delay', '1 second', 'retry_backoff', true,
        'retry_delay_max', '15 minutes', 'lease', '5 minutes', 'retention', '14 days', 'max_lanes', 10000
    ) - coalesce(unlimited, '{}');
    v_old pgbaton.queue;
    v_new pgbaton.queue;
begin
    if changes ? 'policy' then
        perform pgbaton._quiesce_queue(queue.name, with_jobs => false);
    end if;
    v_old := pgbaton._lock_queue_row(queue.name);
    v_new := jsonb_populate_record(v_old, (
        select coalesce(jsonb_object_agg(c.key, coalesce(nullif(c.value, 'null'), v_defaults -> c.key)), '{}')
        from jsonb_each(changes) as c
    ));
    if v_new.policy <> v_old.policy then
        perform pgbaton._require_no_live_jobs(v_old, 'pgbaton.set_fifo_mode() turns ordering on or off for a queue '
            'that has jobs.');
        if v_old.is_limited then
            perform pgbaton._drop_key_limit(v_old);
        end if;
        if v_new.policy not in ('fifo', 'singleton', 'stately') then
            delete from pgbaton.paused_key as p where p.queue_id = v_old.id;  -- no call could resume them
        end if;
        if v_new.policy = 'standard' then
            perform pgbaton._declare_labels(v_old.id, 'keys');  -- its producers and schedules may pass keys
        end if;
    end if;
    perform pgbaton._check_queue_settings(v_new);
    -- Also for a change in the table setting alone, so that a later change with an older snapshot raises 40001.
    update pgbaton.queue as q
    set policy = v_new.policy, on_exhausted = v_new.on_exhausted, max_attempts = v_new.max_attempts,
        retry_delay = v_new.retry_delay, retry_backoff = v_new.retry_backoff,
        retry_delay_max = v_new.retry_delay_max, backoff_schedule = v_new.backoff_schedule, lease = v_new.lease,
        retention = v_new.retention, dead_letter_retention = v_new.dead_letter_retention,
        max_lanes = v_new.max_lanes, description = v_new.description,
        is_reordered = v_old.is_reordered or (v_old.policy = 'fifo' and v_old.on_exhausted <> v_new.on_exhausted)
    where q.id = v_old.id;
    if v_new.policy = 'fifo' and changes ->> 'on_exhausted' = 'continue' then
        -- _fail locks the queue's row, so no concurrent failure still applies the old setting.
        perform pgbaton._release_failed_keys(array(select pgbaton._failed_holders(v_old.id) order by 1));
        if not pgbaton._is_read_committed() then
            -- Jobs that failed after the snapshot are not visible here. An event without a key leaves them to a claim.
            perform pgbaton._add_key_events(array[v_old.id], array[null::text]);
        end if;
    end if;
    if v_new.lease < v_old.lease then
        perform pgbaton._wake_queues(array[v_old.id]);  -- idle workers must not sleep longer than a lease
    end if;
    delete from pgbaton.setting as s where s.queue_id = v_old.id and changes ? s.name;
    insert into pgbaton.setting (queue_id, name, value)
    select v_old.id, g.name, g.value
    from pgbaton._given_settings(
        queue.name, (changes ->> 'longest_wait')::interval, (changes ->> 'max_lost_leases')::integer
    ) as g;
end;
$$;
