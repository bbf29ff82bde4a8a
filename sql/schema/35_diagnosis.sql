-- The trace of lost attempts, and the figures by job type and by worker.

create table pgbaton.lost_attempt (
    job_id bigint not null,
    claimed_at timestamptz,
    lost_at timestamptz not null,
    queue_id integer not null,
    attempt integer not null,
    worker_id text,
    reason text,
    constraint lost_attempt_pkey primary key (job_id, attempt)
);
comment on table pgbaton.lost_attempt is
'One row for each attempt that was taken from its worker. It is deleted with its job.';
comment on column pgbaton.lost_attempt.job_id is 'Job id.';
comment on column pgbaton.lost_attempt.claimed_at is 'When the attempt was claimed.';
comment on column pgbaton.lost_attempt.lost_at is 'When the job was recovered.';
comment on column pgbaton.lost_attempt.queue_id is 'Its queue.';
comment on column pgbaton.lost_attempt.attempt is 'Number of the attempt.';
comment on column pgbaton.lost_attempt.worker_id is 'The worker that held it.';
comment on column pgbaton.lost_attempt.reason is 'Why it was taken.';

create index lost_attempt_queue_idx on pgbaton.lost_attempt (queue_id, lost_at);

create type pgbaton.attempt_sample as (
    queue_id integer,
    job_type text,
    worker_id text,
    outcome text,
    job_id bigint,
    jobs double precision,
    created_at timestamptz,
    queued_at timestamptz,
    due_at timestamptz,
    claimed_at timestamptz,
    ended_at timestamptz
);
comment on type pgbaton.attempt_sample is
'Internal: an attempt that stands for a number of jobs. outcome: completed, failed, lost, running, or ended in another
way. queued_at: when the job joined the backlog; due_at: when this attempt was due. Both are known only for a last
attempt. A row without an outcome marks the figures of its queue and job type (null: any) as estimates.';

create type pgbaton.job_type_stat as (
    queue text,
    job_type text,
    backlog bigint,
    running bigint,
    completed bigint,
    failed_attempts bigint,
    lost_leases bigint,
    mean_wait_seconds double precision,
    mean_run_seconds double precision,
    last_enqueued_at timestamptz,
    earlier_backlog bigint,
    earlier_running bigint,
    earlier_completed bigint,
    earlier_failed_attempts bigint,
    earlier_lost_leases bigint,
    earlier_mean_wait_seconds double precision,
    earlier_mean_run_seconds double precision,
    earlier_last_enqueued_at timestamptz,
    scheduled bigint,
    is_sampled boolean
);
comment on type pgbaton.job_type_stat is
'A job type in the last period and, in the columns earlier_*, in an earlier one.
backlog: the jobs that are ready, wait behind their key or wait for a retry, at the period''s end.
mean_wait_seconds: of the completed jobs, from being due to their last claim.
mean_run_seconds: of the completed jobs, from their last claim to their end.
last_enqueued_at: may be before the period.
May be null: mean_wait_seconds, mean_run_seconds, last_enqueued_at, earlier_mean_wait_seconds,
earlier_mean_run_seconds, earlier_last_enqueued_at.';

create type pgbaton.worker_stat as (
    worker_id text,
    running bigint,
    completed bigint,
    failed_attempts bigint,
    lost_leases bigint,
    mean_wait_seconds double precision,
    mean_run_seconds double precision,
    earlier_running bigint,
    earlier_completed bigint,
    earlier_failed_attempts bigint,
    earlier_lost_leases bigint,
    earlier_mean_wait_seconds double precision,
    earlier_mean_run_seconds double precision,
    last_claimed_at timestamptz,
    is_sampled boolean
);
comment on type pgbaton.worker_stat is
'A worker''s attempts in the last period and, in the columns earlier_*, in an earlier one; see job_type_stats.
May be null: mean_wait_seconds, mean_run_seconds, earlier_mean_wait_seconds, earlier_mean_run_seconds,
last_claimed_at.';

create type pgbaton.finding as (
    kind text,
    severity text,
    is_alert boolean,
    queue text,
    subject jsonb,
    since timestamptz,
    headline text,
    cause text,
    error text,
    detail text,
    advice text,
    action text,
    arguments jsonb
);
comment on type pgbaton.finding is
'A problem, with what to do about it. Its texts are for people, and may change.
cause: its likely cause.
May be null: queue, since, cause, error, detail, advice, action.';
