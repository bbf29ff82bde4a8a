-- Creates a schedule that enqueues a job at the times of a cron expression (minute hour day month weekday) in a time
-- zone, and returns the first time. It replaces a schedule of the same name, keeping its paused state and, if the times
-- are unchanged, its due runs. run_maintenance enqueues the jobs. At a daylight-saving change, a fixed time that does
-- not exist runs right after the gap, and one that occurs twice runs once.
-- name: the schedule's name.
-- cron: such as 0 9 * * MON-FRI. The day L is the last of the month, and the weekday TUE#1 its first Tuesday. It may
-- also be @hourly, @daily, @midnight, @weekly, @monthly, @yearly, @annually, or an interval such as @every 90m, counted
-- from 1970-01-01 UTC. Each job's header pgbaton-scheduled-at holds its scheduled time. A new expression may
-- restrict the day or the weekday, but not both.
-- time_zone: the zone of the expression's times.
-- singleton_key: in a short, stately or exclusive queue, null stands for the schedule's name.
-- missed_runs: what to enqueue for times that passed while nothing ran the schedule: coalesce (one job), skip (none
-- that is over a minute late) or all (one each).
-- expires_in: each job expires this long after its scheduled time, however late it was enqueued.
-- The other parameters are as in enqueue_job, and apply to each job.
-- Raises PB001, PB003, PB005, PB009, PB010, PB011, 22004 or 22023 (also for an unknown time zone, or an expression that
-- never matches).
create or replace function pgbaton.create_schedule(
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
    expires_in interval default null
)
returns timestamptz
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue, 'operate');
    v_options constant pgbaton.job_options := pgbaton._job_options(
        max_attempts, retry_delay, retry_backoff, backoff_schedule, keys_if_undelivered, headers
    );
    v_schedule constant pgbaton.schedule := pgbaton._new_schedule(
        name, v_queue, cron, time_zone, payload, priority, singleton_key, job_type, tags, missed_runs, v_options,
        pgbaton._now(), expires_in
    );
begin
    return (pgbaton._store_schedule(v_schedule, 'operate')).next_run_at;
end;
$$;
