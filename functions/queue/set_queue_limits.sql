-- Sets all limits of a queue, across all workers. Null means no limit, so a call with only the queue removes them.
-- max_running: how many of its jobs may be leased concurrently, 1 to 1000. A job frees its slot when it finishes, goes
-- to retry, or is recovered after its lease has expired.
-- key_limit: the same for each singleton_key, 1 to 1000, in a queue of policy singleton, where the default is 1. Keys
-- take turns, one job each.
-- rate_count: how many jobs may start in any sliding window of rate_interval, 1 to 1000000. Each attempt counts as a
-- start.
-- rate_interval: the length of that window, above 0 and at most 31 days.
-- rate_burst: how many of these may start within interval * burst / count. It must divide rate_count, and defaults to
-- rate_count.
-- key_rate_count: the same as rate_count for each singleton_key, 1 to 100, in a queue of policy fifo or singleton. It
-- does not apply to jobs without a key. A job that may not start yet is deferred: its run_at becomes the time when it
-- may, and it keeps its position and its key.
-- key_rate_interval: the same as rate_interval, for each key.
-- key_rate_burst: the same as rate_burst, for each key.
--
-- A claim returns exactly as many jobs as all limits allow, without waiting. The other jobs keep their position, and no
-- attempt is counted. Lowering a limit stops no running job; new jobs start once usage is below the limit. When the
-- per-key rate changes, the next claim re-evaluates the jobs that the previous rate deferred.
--
-- Waits for other calls that change the queue, and for its claims in progress. Setting max_running for the first time,
-- or changing key_limit, also waits for open producer transactions, and then reads all live jobs.
-- Raises PB001, PB003 (the policy does not support key_limit or a per-key rate), PB009, 22004 or 22023 for a bad
-- argument, or 40001 under REPEATABLE READ or SERIALIZABLE.
create or replace function pgbaton.set_queue_limits(
    queue text,
    max_running integer default null,
    key_limit integer default null,
    rate_count integer default null,
    rate_interval interval default null,
    rate_burst integer default null,
    key_rate_count integer default null,
    key_rate_interval interval default null,
    key_rate_burst integer default null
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
    v_queue pgbaton.queue;
    v_is_changed boolean;
    v_are_keys_changed boolean;
    v_key_limit integer;  -- before this call
    v_old pgbaton.queue_limit[];
begin
    perform pgbaton._check_limits(
        max_running, key_limit, rate_count, rate_interval, rate_burst, key_rate_count, key_rate_interval,
        key_rate_burst
    );
    v_queue := pgbaton._lock_queue_limits(queue, max_running, key_limit);
    perform pgbaton._check_key_limits(v_queue, key_limit, key_rate_count);
    select array_agg(l), min(l.size) filter (where l.kind = 'key') into v_old, v_key_limit
    from pgbaton.queue_limit as l where l.queue_id = v_queue.id;
    -- Set every kind: an omitted limit is removed.
    select bool_or(c.is_changed), bool_or(c.is_changed) filter (where c.kind in ('key', 'key_rate', 'key_burst'))
    into v_is_changed, v_are_keys_changed
    from (
        select l.kind, pgbaton._set_limit(v_queue.id, l.kind, l.size, l.refill) as is_changed
        from (
            values
            ('running'::pgbaton.limit_kind, max_running, null::interval),
            -- A removed key_limit is stored as 1, the policy's default, because jobs may still run in its slots.
            ('key', case when key_limit > 1 then key_limit when v_key_limit is not null then 1 end, null),
            ('rate', rate_count, rate_interval), ('key_rate', key_rate_count, key_rate_interval),
            (
                'burst', case when rate_burst < rate_count then rate_burst end,
                case when rate_burst < rate_count then rate_interval * (rate_burst::float8 / rate_count) end
            ),
            (
                'key_burst', case when key_rate_burst < key_rate_count then key_rate_burst end,
                case when key_rate_burst < key_rate_count
                    then key_rate_interval * (key_rate_burst::float8 / key_rate_count)
                end
            )
        ) as l (kind, size, refill)
        offset 0
    ) as c;
    if not v_is_changed then
        return;
    end if;
    update pgbaton.queue as q set is_limited = pgbaton._has_limits(q.id) where q.id = v_queue.id;
    perform nextval('pgbaton.edge_seq');  -- for _has_dependencies_or_limits
    if v_are_keys_changed then
        perform pgbaton._resume_throttled_jobs(v_queue.id, pgbaton._now());
    end if;
    if key_rate_count is null then
        delete from pgbaton.key_start as k where k.queue_id = v_queue.id;
    end if;
    if coalesce(v_key_limit, 1) <> coalesce(key_limit, 1) then
        perform pgbaton._apply_key_limit(v_queue.id);
    end if;
    perform pgbaton._wake_queues(array[v_queue.id]);
    perform pgbaton._audit_change('set_queue_limits', queue, nullif(concat_ws(
        ', ', 'max_running ' || max_running, 'key_limit ' || key_limit,
        'rate ' || rate_count || ' per ' || rate_interval, 'burst ' || rate_burst,
        'rate of each key ' || key_rate_count || ' per ' || key_rate_interval,
        'burst of each key ' || key_rate_burst
    ), ''), c.change, changed_values => c.changed_values)
    from pgbaton._changed_limits(v_queue.id, v_old) as c;
end;
$$;
