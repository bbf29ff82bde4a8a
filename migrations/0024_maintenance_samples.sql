-- Samples count from the previous sample, and a result type for the causes of retries.
-- locks: queue_sample
alter table pgbaton.queue_sample add column live_jobs bigint, add column last_job_id bigint;

create type pgbaton.retry_cause as (
    queue text,
    cause text,
    jobs bigint,
    last_failed_at timestamptz,
    last_error text
);
