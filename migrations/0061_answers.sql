-- The answers of map_rows get a table of their own.

create table pgbaton.map_queue (
    queue_id integer not null constraint map_queue_pkey primary key,
    version text not null,
    handler_name text not null,
    handler_digest text not null,
    map_paths jsonpath[] not null,
    retention interval,
    as_of bigint,
    is_as_of_time boolean,
    versions jsonb not null default '{}',
    has_retried boolean not null default false,
    keeps_ids boolean not null default false,
    column_types jsonb not null default '{}'
);

create sequence pgbaton.map_queue_seq as bigint;

create table pgbaton.answer (
    job_id bigint,
    claimed_at timestamptz,
    finished_at timestamptz,
    queue_id integer not null,
    ordinal integer not null,
    state pgbaton.job_state,
    is_removal boolean not null default false,
    row_hash bytea not null,
    values_hash bytea,
    corrected_hash bytea,
    key_hash bytea,
    version_tag text not null,
    dedup_id text,
    resolution text,
    row_id jsonb,
    result jsonb,
    constraint answer_pkey primary key (queue_id, row_hash, ordinal)
);

create index answer_dedup_id_idx on pgbaton.answer (dedup_id, queue_id) where dedup_id is not null;
create index answer_job_id_idx on pgbaton.answer (job_id) where job_id is not null;
create index answer_finished_idx on pgbaton.answer (queue_id, finished_at)
where finished_at is not null and values_hash is not null;

create type pgbaton.sent_row as (
    answer pgbaton.answer,
    job_id bigint,
    live_state pgbaton.job_state,
    is_lasting boolean,
    error text
);

create type pgbaton.row_step as (
    step text,
    dedup_id text,
    job_id bigint,
    state pgbaton.job_state,
    result jsonb,
    error text,
    live_jobs bigint[],
    outdated_jobs bigint[],
    row_id jsonb,
    lacks_id boolean
);
