-- Changes settings of a queue, and returns whether anything changed. A null leaves a setting as it is. A change applies
-- immediately to all jobs that do not override the setting, including existing ones; current leases and retry waits are
-- unaffected.
-- on_exhausted: continue also unblocks the keys that failed jobs already block; block applies to jobs that fail later.
-- policy: can change only while the queue has no live jobs; set_fifo_mode turns ordering on or off for a queue that has
-- jobs. Changing to a policy in which jobs hold no keys clears all key pauses. Changing to standard makes keys labels.
-- max_attempts: attempts per job, 1 to 1000000000.
-- dead_letter_retention: how long dead letters are kept.
-- longest_wait, max_lost_leases: as for create_queue.
-- reset: the names of settings that return to the defaults of create_queue, or all for each one that is not given.
-- The policy is never reset.
-- unlimited: if it names max_attempts, jobs are retried without end.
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
    max_lost_leases integer default null,
    reset text[] default null,
    unlimited text[] default null
)
returns boolean
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
begin
    return pgbaton._change_queue('update_queue', queue, jsonb_build_object(
        'policy', policy, 'on_exhausted', on_exhausted, 'max_attempts', max_attempts, 'retry_delay', retry_delay,
        'retry_backoff', retry_backoff, 'retry_delay_max', retry_delay_max, 'backoff_schedule', backoff_schedule,
        'lease', lease, 'retention', retention, 'dead_letter_retention', dead_letter_retention, 'max_lanes', max_lanes,
        'description', description, 'longest_wait', longest_wait, 'max_lost_leases', max_lost_leases
    ), reset, unlimited);
end;
$$;
