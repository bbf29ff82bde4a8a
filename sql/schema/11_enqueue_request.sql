create type pgbaton.enqueue_request as (
    payload jsonb,
    priority integer,
    singleton_key text,
    job_type text,
    tags text[],
    run_at timestamptz,
    delay interval,
    max_attempts integer,
    retry_delay interval,
    retry_backoff boolean,
    backoff_schedule interval[],
    keys_if_undelivered jsonb,
    dedup_id text,
    on_duplicate text,
    headers jsonb,
    after bigint[],
    on_failed text,
    debounce interval,
    max_wait interval,
    after_ordinals integer[],
    lane_id integer,
    due_at timestamptz,
    options pgbaton.job_options
);
comment on type pgbaton.enqueue_request is
'Internal: one job to enqueue. It has the parameters of enqueue_job in their order, after_ordinals of enqueue_jobs, and
three fields that _check_request derives: lane_id, due_at (run_at, or infinity if the job has dependencies) and the
options to store.';
