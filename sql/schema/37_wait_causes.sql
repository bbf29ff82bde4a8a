-- Why one job waits.

create type pgbaton.wait_cause as (
    kind text,
    job_id bigint,
    queue text,
    blocker_id bigint,
    since timestamptz,
    until timestamptz,
    headline text,
    error text,
    advice text,
    action text,
    arguments jsonb,
    alternatives jsonb
);
comment on type pgbaton.wait_cause is
'One reason why a job is not running. Its texts are for people, and may change.
job_id: the job that it concerns: the one asked about, or one that this waits for.
blocker_id: the parent or the key''s holder that this job waits for.
May be null: blocker_id, since, until, error, advice, action.';
