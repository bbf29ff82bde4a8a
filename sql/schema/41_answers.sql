-- The answers of Spark's map_rows, which outlast their jobs.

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
comment on table pgbaton.map_queue is 'The queues that map_rows has used, with what its latest call passed.';
comment on column pgbaton.map_queue.queue_id is 'The queue.';
comment on column pgbaton.map_queue.version is 'The version of its handler, as the caller names it.';
comment on column pgbaton.map_queue.handler_name is 'The name of that handler.';
comment on column pgbaton.map_queue.handler_digest is 'A hash of its code and constants.';
comment on column pgbaton.map_queue.map_paths is 'As in spark_hash_values, for payloads that an operator corrects.';
comment on column pgbaton.map_queue.retention is 'How long answers are kept; null for no limit.';
comment on column pgbaton.map_queue.as_of is 'The newest snapshot that a call has named.';
comment on column pgbaton.map_queue.is_as_of_time is 'Whether as_of counts microseconds since 1970.';
comment on column pgbaton.map_queue.versions is 'For the digest of each earlier handler, the version that it had last.';
comment on column pgbaton.map_queue.has_retried is 'Whether the call passed retry_failed.';
comment on column pgbaton.map_queue.keeps_ids is 'Whether any call has passed on_removed.';
comment on column pgbaton.map_queue.column_types is 'The latest Spark type of each column that a payload has had.';

-- A sequence, so that the completions of other queues need no statement to find that they have no answer to write.
create sequence pgbaton.map_queue_seq as bigint;
comment on sequence pgbaton.map_queue_seq is 'A mask that has the _map_queue_bit of each queue in map_queue.';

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
comment on table pgbaton.answer is
'One row for each time that map_rows sends a row or its removal. It is reserved before the job is enqueued, and filled
in by the transaction that finishes the job.';
comment on column pgbaton.answer.job_id is 'Its job, once that has finished. The job may have been deleted since.';
comment on column pgbaton.answer.claimed_at is 'When the job was last claimed.';
comment on column pgbaton.answer.finished_at is 'When it finished.';
comment on column pgbaton.answer.queue_id is 'The queue.';
comment on column pgbaton.answer.ordinal is 'Number of the answer within its row, from 1.';
comment on column pgbaton.answer.state is 'The final state of the job; null until then.';
comment on column pgbaton.answer.is_removal is 'Whether the job says that the row has left the table.';
comment on column pgbaton.answer.row_hash is 'SHA-256 of the text of the row''s id.';
comment on column pgbaton.answer.values_hash is
'The _values_hash of the row. Null for a removal, and for a forgotten answer, which stays only to name its job.';
comment on column pgbaton.answer.corrected_hash is 'The same with the payload that an operator gave the job.';
comment on column pgbaton.answer.key_hash is 'The part of _values_hash that stands for the key.';
comment on column pgbaton.answer.version_tag is 'The tag of the version that ran the job, or that sent it.';
comment on column pgbaton.answer.dedup_id is 'The dedup id of the job, for as long as that could still complete.';
comment on column pgbaton.answer.resolution is 'As job_history.resolution.';
comment on column pgbaton.answer.row_id is 'The id, key and tenant of the row, if the call had on_removed.';
comment on column pgbaton.answer.result is 'What the handler returned.';

create index answer_dedup_id_idx on pgbaton.answer (dedup_id, queue_id) where dedup_id is not null;
create index answer_job_id_idx on pgbaton.answer (job_id) where job_id is not null;
-- Retention.
create index answer_finished_idx on pgbaton.answer (queue_id, finished_at)
where finished_at is not null and values_hash is not null;

create type pgbaton.sent_row as (
    answer pgbaton.answer,
    job_id bigint,
    live_state pgbaton.job_state,
    is_lasting boolean,
    error text
);
comment on type pgbaton.sent_row is
'An answer and its job. job_id: null if the answer is only reserved. live_state: null unless the job is live.
is_lasting: the job has finished, and its end still counts.';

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
comment on type pgbaton.row_step is 'What a row of map_rows needs next; see spark_answers.';
