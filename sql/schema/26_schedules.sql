-- Cron schedules, which enqueue jobs at set times.

create table pgbaton.schedule (
    name text not null constraint schedule_pkey primary key,
    queue_id integer not null references pgbaton.queue (id),
    cron text not null,
    time_zone text not null,
    payload jsonb not null,
    priority integer not null,
    singleton_key text,
    job_type text not null,
    tags text[] not null,
    missed_runs text not null,
    is_paused boolean not null default false,
    next_run_at timestamptz not null,
    last_run_at timestamptz,
    last_job_id bigint,
    last_error text,
    created_at timestamptz not null,
    options pgbaton.job_options,
    definitions bigint[],
    declared_at timestamptz,
    expires_in interval,
    has_default_zone boolean not null default false,
    held_run_at timestamptz,
    constraint schedule_missed_runs_check check (missed_runs in ('coalesce', 'skip', 'all'))
);
comment on table pgbaton.schedule is
'Jobs that run_maintenance enqueues at times given by a cron expression.';
comment on column pgbaton.schedule.name is 'Name of the schedule.';
comment on column pgbaton.schedule.queue_id is 'The queue that gets the jobs.';
comment on column pgbaton.schedule.cron is 'Cron expression: minute, hour, day, month and weekday.';
comment on column pgbaton.schedule.time_zone is 'Zone in which the expression is read.';
comment on column pgbaton.schedule.payload is 'Payload of each job.';
comment on column pgbaton.schedule.priority is 'Priority of each job.';
comment on column pgbaton.schedule.singleton_key is 'Key of each job.';
comment on column pgbaton.schedule.job_type is 'Job type of each job.';
comment on column pgbaton.schedule.tags is 'Tags of each job.';
comment on column pgbaton.schedule.missed_runs is
'What to enqueue for runs that were missed while no maintenance ran. coalesce: one job; skip: none; all: one job each.';
comment on column pgbaton.schedule.is_paused is 'A paused schedule enqueues nothing.';
comment on column pgbaton.schedule.next_run_at is 'When it enqueues next.';
comment on column pgbaton.schedule.last_run_at is 'When it last enqueued.';
comment on column pgbaton.schedule.last_job_id is 'The job that it enqueued last.';
comment on column pgbaton.schedule.last_error is 'The error of its last failed run.';
comment on column pgbaton.schedule.created_at is 'When the schedule was created.';
comment on column pgbaton.schedule.options is 'Retry options and headers of each job.';
comment on column pgbaton.schedule.definitions is 'Hashes of the declared definitions, the current one first.';
comment on column pgbaton.schedule.declared_at is
'When declare_schedule last confirmed the current definition; null for a schedule of create_schedule.';
comment on column pgbaton.schedule.expires_in is 'Each job expires this long after its scheduled time; null for never.';
comment on column pgbaton.schedule.has_default_zone is 'Whether time_zone follows the default of its application.';
comment on column pgbaton.schedule.held_run_at is 'Equals next_run_at while that run waits for its key.';

-- The schedules of a queue, and those that share a key.
create index schedule_key_idx on pgbaton.schedule (queue_id, coalesce(singleton_key, ''));

create type pgbaton.schedule_info as (
    name text,
    queue text,
    cron text,
    time_zone text,
    payload jsonb,
    priority integer,
    singleton_key text,
    job_type text,
    tags text[],
    missed_runs text,
    is_paused boolean,
    next_run_at timestamptz,
    last_run_at timestamptz,
    last_job_id bigint,
    last_error text,
    ended_job_id bigint,
    ended_state pgbaton.job_state,
    ended_resolution text,
    ended_error text,
    expired_runs integer
);
comment on type pgbaton.schedule_info is
'A schedule: what it enqueues, its next run and the result of its last run.
missed_runs: coalesce, skip or all.
last_error: why the last run enqueued nothing; null if it enqueued a job.
ended_job_id: the last run that has finished or become a dead letter; null if none is found.
ended_state, ended_resolution, ended_error: the state, resolution and last error of that job.
expired_runs: how many runs in a row have expired, up to that one.
May be null: singleton_key, next_run_at, last_run_at, last_job_id, last_error, ended_job_id, ended_state,
ended_resolution, ended_error.';

create table pgbaton.leftover_report (
    queue_id integer not null,
    singleton_key text not null,
    worker_id text not null,
    job_ids bigint[] not null,
    reported_at timestamptz not null,
    reporting_since timestamptz not null,
    stopped_at timestamptz,
    constraint leftover_report_pkey primary key (queue_id, singleton_key, worker_id)
);
comment on table pgbaton.leftover_report is
'The latest call of report_leftovers by each worker for the key of a periodic task. Later calls for that key delete the
rows of workers that have stopped.';
comment on column pgbaton.leftover_report.queue_id is 'The queue of the task.';
comment on column pgbaton.leftover_report.singleton_key is 'Its key; empty for none.';
comment on column pgbaton.leftover_report.worker_id is 'The worker.';
comment on column pgbaton.leftover_report.job_ids is 'The jobs that it cannot run. It may be able to run any other.';
comment on column pgbaton.leftover_report.reported_at is 'When it last reported.';
comment on column pgbaton.leftover_report.reporting_since is 'Since when it has reported at least once a minute.';
comment on column pgbaton.leftover_report.stopped_at is 'When another worker first found it unregistered.';
