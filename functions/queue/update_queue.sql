-- Changes settings of a queue. A null leaves a setting unchanged, so none can be set to null here. A change applies
-- immediately to all jobs that do not override the setting, including existing ones; current leases and retry waits are
-- unaffected.
-- on_exhausted: continue also unblocks the keys that failed jobs already block; block applies to jobs that fail later.
-- policy: can change only while the queue has no live jobs; set_fifo_mode turns ordering on or off for a queue that has
-- jobs. Changing to a policy in which jobs hold no keys clears all key pauses. Changing to standard makes keys labels.
-- max_attempts: attempts per job, 1 to 1000000000.
-- dead_letter_retention: how long dead letters are kept.
-- longest_wait, max_lost_leases: as for create_queue. set_setting removes it.
-- The other parameters are as in create_queue.
-- Waits for other calls that change or drop the queue.
-- Raises PB001, PB003 (policy, with a key_limit), PB008 (policy, with live jobs), 22004, 22023, 2202E, or 40001 under
-- REPEATABLE READ or SERIALIZABLE.
create or replace function pgbaton.update_queue(
    queue text,
    policy pgbaton.queue_policy default null,
    on_exhausted pgbaton.on_exhausted default null,
    max_attempts integer default null,
    retry_delay interval default null,
    retry_backoff boolean default null,
    retry_delay_max interval default null,
    backoff_schedule interval[] default null,
    lease interval default null,
    retention interval default null,
    dead_letter_retention interval default null,
    max_lanes integer default null,
    description text default null,
    longest_wait interval default null,
    max_lost_leases integer default null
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
    v_old pgbaton.queue := pgbaton._begin_queue_change(queue);
    v_new pgbaton.queue;
begin
    if policy is not null then
        perform pgbaton._quiesce_queue(queue, with_jobs => false);
    end if;
    v_old := pgbaton._lock_queue_row(queue);
    v_new := v_old;
    if policy <> v_old.policy then
        perform pgbaton._require_no_live_jobs(v_old, 'pgbaton.set_fifo_mode() turns ordering on or off for a queue '
            'that has jobs.');
    end if;
    if policy <> v_old.policy and v_old.is_limited then
        perform pgbaton._drop_key_limit(v_old);
    end if;
    if policy <> v_old.policy and policy not in ('fifo', 'singleton', 'stately') then
        delete from pgbaton.paused_key as p where p.queue_id = v_old.id;  -- no call could resume them
    end if;
    if policy <> v_old.policy and policy = 'standard' then
        perform pgbaton._declare_labels(v_old.id, 'keys');  -- its producers and schedules may pass keys
    end if;
    v_new.policy := coalesce(policy, v_old.policy);
    v_new.on_exhausted := coalesce(on_exhausted, v_old.on_exhausted);
    v_new.max_attempts := coalesce(max_attempts, v_old.max_attempts);
    v_new.retry_delay := coalesce(retry_delay, v_old.retry_delay);
    v_new.retry_backoff := coalesce(retry_backoff, v_old.retry_backoff);
    v_new.retry_delay_max := coalesce(retry_delay_max, v_old.retry_delay_max);
    v_new.backoff_schedule := coalesce(backoff_schedule[:], v_old.backoff_schedule);
    v_new.lease := coalesce(lease, v_old.lease);
    v_new.retention := coalesce(retention, v_old.retention);
    v_new.dead_letter_retention := coalesce(dead_letter_retention, v_old.dead_letter_retention);
    v_new.max_lanes := coalesce(max_lanes, v_old.max_lanes);
    v_new.description := coalesce(description, v_old.description);
    perform pgbaton._check_queue_settings(v_new);
    update pgbaton.queue as q
    set policy = v_new.policy, on_exhausted = v_new.on_exhausted, max_attempts = v_new.max_attempts,
        retry_delay = v_new.retry_delay, retry_backoff = v_new.retry_backoff,
        retry_delay_max = v_new.retry_delay_max, backoff_schedule = v_new.backoff_schedule, lease = v_new.lease,
        retention = v_new.retention, dead_letter_retention = v_new.dead_letter_retention,
        max_lanes = v_new.max_lanes, description = v_new.description,
        is_reordered = v_old.is_reordered or (v_old.policy = 'fifo' and v_old.on_exhausted <> v_new.on_exhausted)
    where q.id = v_old.id;
    if v_new.policy = 'fifo' and on_exhausted = 'continue' then
        perform pgbaton._unblock_queue_keys(v_old.id);
    end if;
    if v_new.lease < v_old.lease then
        perform pgbaton._wake_queues(array[v_old.id]);  -- idle workers must not sleep longer than a lease
    end if;
    perform pgbaton._audit_change(
        'update_queue', queue, c.change, c.change, changed_values => pgbaton._changed_queue_values(v_old, v_new)
    )
    from pgbaton._queue_changes(v_old, v_new) as c (change);
    perform pgbaton.set_setting(g.name, g.value, queue)
    from pgbaton._given_settings(queue, longest_wait, max_lost_leases) as g;
end;
$$;
