-- Registers a schedule that is declared in code, enqueues its due jobs, and returns the wait before the next call, at
-- most a minute. The parameters are as in create_schedule. Any number of processes may call it, each in its own
-- transaction; each scheduled time gets one job. run_maintenance does not run such a schedule, so it stops when the
-- calls do.
--
-- A new definition replaces the current one immediately. Any of the 19 previous definitions is restored only when the
-- current one has not been declared for three minutes, so old workers do not undo a rolling deploy. A schedule of the
-- same name from create_schedule takes precedence, and a pause is kept.
-- job_types: not null for a caller that also runs the jobs; the elements do not matter, and there may be none. It then
-- enqueues only the job that it declares, at the times of the current definition. With null, it enqueues the job of
-- that definition.
-- is_default_zone: time_zone is the application's default, and was not chosen for this schedule. It then does not move
-- a schedule that was stored in UTC without this flag: that keeps its times, with the notice 01B09.
-- Raises PB001, PB003, PB005, PB009, PB010, PB011, 22004 or 22023.
create or replace function pgbaton.declare_schedule(
    name text,
    queue text,
    cron text,
    time_zone text default 'UTC',
    payload jsonb default '{}',
    priority integer default 100,
    singleton_key text default null,
    job_type text default '',
    tags text[] default '{}',
    missed_runs text default 'coalesce',
    max_attempts integer default null,
    retry_delay interval default null,
    retry_backoff boolean default null,
    backoff_schedule interval[] default null,
    keys_if_undelivered jsonb default null,
    headers jsonb default null,
    job_types text[] default null,
    expires_in interval default null,
    is_default_zone boolean default false
)
returns interval
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
set intervalstyle = 'postgres'
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue);
    v_allowed constant integer[] := pgbaton._allowed_queues('enqueue');
    v_now constant timestamptz := pgbaton._now();
    v_options constant pgbaton.job_options := pgbaton._job_options(
        max_attempts, retry_delay, retry_backoff, backoff_schedule, keys_if_undelivered, headers
    );
    v_definition constant bigint := hashtextextended(
        row(queue, cron, time_zone, payload, priority, singleton_key, job_type, tags, missed_runs, v_options)::text
        || coalesce(expires_in::text, '') || case when is_default_zone then 'default zone' else '' end, 0
    );
    v_schedule pgbaton.schedule;
    v_new pgbaton.schedule;
    v_stays_in_utc boolean;
begin
    perform pgbaton._check_cron_size(cron, time_zone);
    select s.* into v_schedule from pgbaton.schedule as s
    where s.name = declare_schedule.name and (v_allowed is null or s.queue_id = any (v_allowed));
    if found then
        if v_schedule.declared_at is null then
            return interval '1 minute';
        end if;
        select s.* into v_schedule from pgbaton.schedule as s
        where s.name = declare_schedule.name and s.declared_at is not null
        for update skip locked;
        if not found then
            return interval '1 second';
        end if;
    end if;
    v_stays_in_utc := (
        is_default_zone and time_zone <> 'UTC' and v_schedule.time_zone = 'UTC' and not v_schedule.has_default_zone
        and pgbaton._cron_interval(cron) is null
    ) is true;
    if v_stays_in_utc then
        raise notice using
            errcode = '01B09',
            message = format('schedule "%s" was stored in UTC, so it does not follow %s', name, time_zone),
            hint = 'Give it a time_zone: UTC to keep its times, or another to move them.';
    end if;
    if v_definition = v_schedule.definitions[1] then
        update pgbaton.schedule as s set declared_at = v_now
        where s.name = v_schedule.name and abs(extract(epoch from v_now - s.declared_at)) > 30;
    elsif v_schedule.name is null or v_definition <> all (v_schedule.definitions)
        or abs(extract(epoch from v_now - v_schedule.declared_at)) > 180
    then
        -- New times continue where the old ones stopped, so none is lost or repeated.
        v_new := pgbaton._new_schedule(
            name, v_queue, cron, case when v_stays_in_utc then 'UTC' else time_zone end, payload, priority,
            singleton_key, job_type, tags, missed_runs, v_options,
            greatest(least(v_now, v_schedule.next_run_at - interval '1 microsecond'), v_schedule.last_run_at),
            expires_in
        );
        v_new.definitions := (v_definition || array_remove(v_schedule.definitions, v_definition))[:20];
        v_new.declared_at := v_now;
        v_new.has_default_zone := is_default_zone is true and not v_stays_in_utc;
        v_schedule := pgbaton._store_schedule(v_new, 'enqueue');
    end if;
    if job_types is not null then
        v_schedule.queue_id := v_queue.id;
        v_schedule.payload := payload;
        v_schedule.priority := priority;
        v_schedule.singleton_key := singleton_key;
        v_schedule.job_type := job_type;
        v_schedule.tags := pgbaton._normalize_tags(tags);
        v_schedule.options := v_options;
        v_schedule.expires_in := expires_in;
        return pgbaton._run_worker_schedule(v_schedule, v_definition = v_schedule.definitions[1], v_now);
    elsif v_schedule.queue_id <> v_queue.id then
        return interval '1 minute';
    end if;
    return pgbaton._run_declared_schedule(v_schedule, v_now);
end;
$$;
