-- Keys, failure causes and queue history ----------------------------------------------------------
create type pgbaton.key_info as (
    queue text,
    singleton_key text,
    policy pgbaton.queue_policy,
    paused_at timestamptz,
    holder_id bigint,
    waiting_count bigint,
    waiting_ids bigint[]
);
comment on type pgbaton.key_info is
'A key: since when it is paused, the job that holds it, and the jobs that wait behind that one, in key order.';

create type pgbaton.key_backlog as (
    singleton_key text,
    waiting_count bigint,
    holder_id bigint,
    holder_state pgbaton.job_state
);
comment on type pgbaton.key_backlog is 'A key, the number of jobs that wait in it, and the job that holds it.';

create type pgbaton.failure_cause as (
    cause text,
    jobs bigint,
    blocked_keys bigint,
    queues text[],
    first_failed_at timestamptz,
    last_failed_at timestamptz,
    last_job_id bigint,
    last_error text
);
comment on type pgbaton.failure_cause is
'Dead letters whose errors differ only in ids and numbers. last_job_id and last_error are those of the latest one.';

create type pgbaton.payload_preview as (
    id bigint,
    preview text
);
comment on type pgbaton.payload_preview is 'The start of a job''s payload as JSON text; null for a large payload.';

create type pgbaton.queue_history_point as (
    at timestamptz,
    enqueue_rate double precision,
    completion_rate double precision,
    failure_rate double precision,
    backlog bigint,
    dead_letters bigint,
    mean_wait_seconds double precision,
    mean_run_seconds double precision
);
comment on type pgbaton.queue_history_point is
'One step of a queue''s history. Rates are jobs, or failed attempts, per second since the previous point; the means are
of the jobs that finished in that time. backlog and dead_letters are the highest samples of the step.';

-- No foreign key: it would lock the queue's row, and a concurrent drop_queue would fail the sample.
create table pgbaton.queue_sample (
    queue_id integer not null,
    minute integer not null,
    sampled_at timestamptz not null,
    counted_at timestamptz,
    enqueued bigint not null,
    completed bigint not null,
    failed_attempts bigint not null,
    backlog bigint not null,
    dead_letters bigint not null,
    timed_jobs bigint not null,
    wait_seconds double precision not null,
    run_seconds double precision not null,
    constraint queue_sample_pkey primary key (queue_id, minute)
);
comment on table pgbaton.queue_sample is
'Samples for queue_history. A ring buffer: each sample replaces the one of the same minute on an earlier day.';
comment on column pgbaton.queue_sample.queue_id is 'The queue.';
comment on column pgbaton.queue_sample.minute is 'Minute of the UTC day, 0 to 1439.';
comment on column pgbaton.queue_sample.sampled_at is 'When the sample was taken.';
comment on column pgbaton.queue_sample.counted_at is 'When job_totals last updated the counters.';
comment on column pgbaton.queue_sample.enqueued is 'Counter of enqueued jobs.';
comment on column pgbaton.queue_sample.completed is 'Counter of completed jobs.';
comment on column pgbaton.queue_sample.failed_attempts is 'Counter of failed attempts.';
comment on column pgbaton.queue_sample.backlog is 'Jobs that are ready, wait behind their key or wait for a retry.';
comment on column pgbaton.queue_sample.dead_letters is 'Dead letters.';
comment on column pgbaton.queue_sample.timed_jobs is 'Counter of the finished jobs in wait_seconds and run_seconds.';
comment on column pgbaton.queue_sample.wait_seconds is 'Their total time from being due to the last claim.';
comment on column pgbaton.queue_sample.run_seconds is 'Their total time from the last claim to finishing.';
