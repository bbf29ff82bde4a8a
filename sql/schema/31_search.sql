-- Results and cursors of the functions that find, list and stream jobs. There are no tables.

create type pgbaton.listed_job as (
    id bigint,
    queue text,
    job_type text,
    tags text[],
    priority integer,
    singleton_key text,
    state pgbaton.job_state,
    resolution text,
    attempt integer,
    max_attempts integer,
    created_at timestamptz,
    run_at timestamptz,
    claimed_at timestamptz,
    started_at timestamptz,
    ended_at timestamptz,
    worker_id text,
    error_message text,
    holds_key boolean,
    expires_at timestamptz,
    preview text
);
comment on type pgbaton.listed_job is
'A job in a list, without its payload and with at most 1,000 characters of its last error.
resolution: how a failed job was resolved: skipped, deleted, requeued, purged or expired.
max_attempts: null is unlimited.
ended_at: when it finished or failed.
expires_at: its deadline.
preview: the first 200 characters of its payload as JSON text, if asked for; null if that is stored in more than 8 kB.
May be null: singleton_key, resolution, max_attempts, run_at, claimed_at, started_at, ended_at, worker_id,
error_message, expires_at, preview.';

create type pgbaton.dead_job as (
    id bigint,
    queue text,
    job_type text,
    tags text[],
    singleton_key text,
    payload jsonb,
    attempts integer,
    error_message text,
    created_at timestamptz,
    failed_at timestamptz,
    holds_key boolean
);
comment on type pgbaton.dead_job is
'A failed job.
error_message: its last error.
holds_key: whether it blocks its key.
May be null: singleton_key, error_message.';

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
'A group of jobs whose errors differ only in ids and numbers.
blocked_keys: how many of them are dead letters that block a key.
first_failed_at, last_failed_at: when the first and the last of them failed, or expired.
last_job_id, last_error: of the latest one.
May be null: last_error.';

create type pgbaton.ended_job as (
    id bigint,
    queue text,
    job_type text,
    tags text[],
    priority integer,
    singleton_key text,
    state pgbaton.job_state,
    resolution text,
    attempt integer,
    payload jsonb,
    created_at timestamptz,
    run_at timestamptz,
    claimed_at timestamptz,
    started_at timestamptz,
    finished_at timestamptz,
    worker_id text,
    retry_count integer,
    last_error text,
    result jsonb
);
comment on type pgbaton.ended_job is
'A job that finished or failed, with the columns of the view finished_jobs. For a failed job, which may still be
retried, finished_at is when it failed.';

create type pgbaton.id_range as (
    first_id bigint,
    last_id bigint,
    jobs bigint
);
comment on type pgbaton.id_range is
'The ids from the first to the last, both included, and how many jobs are among them.';

create type pgbaton.job_range as (
    lo bigint,
    hi bigint,
    day date,
    queue_id integer,
    lane_id integer,
    state pgbaton.job_state,
    is_live boolean,
    worker_id text,
    ended_at timestamptz
);
comment on type pgbaton.job_range is
'Candidates of a search: the jobs lo to hi, live or finished, that share a state. ended_at: when they finished or
failed.';

create type pgbaton.search_place as (
    at timestamptz,
    id bigint
);
comment on type pgbaton.search_place is
'The cursor of a job search: it continues after this id or, for dead letters, after this time and id.';

create type pgbaton.search_bounds as (
    first_day date,
    last_day date,
    first_id bigint,
    last_id bigint
);
comment on type pgbaton.search_bounds is 'The enqueue days and ids within which all results of a search lie.';
