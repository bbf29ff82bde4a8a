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
    headers jsonb default null
)
returns timestamptz
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._enter_queue(queue, 'operate');
    v_options constant pgbaton.job_options := pgbaton._job_options(
        max_attempts, retry_delay, retry_backoff, backoff_schedule, keys_if_undelivered, headers
    );
    v_schedule pgbaton.schedule := pgbaton._new_schedule(
        name, v_queue, cron, time_zone, payload, priority, singleton_key, job_type, tags, missed_runs, v_options,
        pgbaton._now()
    );
begin
    v_schedule := pgbaton._store_schedule(v_schedule, 'operate');
    perform pgbaton._audit('create_schedule', queue, null, null, create_schedule.name);
    return v_schedule.next_run_at;
end;
$$;
comment on function pgbaton.create_schedule(
    text, text, text, text, jsonb, integer, text, text, text[], text, integer, interval, boolean, interval[], jsonb,
    jsonb
) is
'Enqueues a job at the times of a cron expression (minute hour day month weekday) in a time zone, and returns the first
time. Replaces a schedule of that name, which stays paused if it is, and keeps what is due if its times stay.
run_maintenance does the work. When the clocks change, a fixed time that does not exist runs right after the gap, and
one that comes twice runs once.
missed_runs: what to do about times that passed while nobody called run_maintenance: coalesce (one job), skip (none) or
all (one each). The other options are as in enqueue_job.
cron may also be @hourly, @daily, @midnight, @weekly, @monthly, @yearly, @annually, or an interval such as @every 90m,
counted from 1970-01-01 UTC. The header pgbaton-scheduled-at of each job is the time that it stands for.
Raises PB001, PB005, PB009, PB010, PB011, 22004 or 22023.';
