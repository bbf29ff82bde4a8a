-- locks: enqueue_inbox, inbox_row, enqueue_ledger, spark_inbox
-- Nothing can be read here, and Spark's overwrite fails on a view instead of losing jobs.
create or replace view pgbaton.enqueue_inbox as
select
    r.queue,
    r.payload,
    r.priority,
    r.singleton_key,
    r.job_type,
    r.tags,
    r.run_at,
    r.dedup_id,
    r.order_no,
    r.run_id,
    r.part,
    r.parts,
    r.after,
    r.on_failed
from pgbaton.inbox_row as r
where false;
comment on view pgbaton.enqueue_inbox is
'Each row inserted here becomes a job, for tools that can only write to tables. The view is always empty. queue is
required. payload, priority, singleton_key, job_type, tags, run_at, dedup_id, after and on_failed are parameters of
enqueue_job, with null for the default; a row with a duplicate dedup_id is skipped. order_no orders the rows of one
statement, which otherwise keep their input order.
run_id, part and parts are used together: the rows form partition number part of a run with parts partitions. A
partition is one transaction and is enqueued once; if it is sent again, its rows are skipped.
Raises what enqueue_batch raises, PB002 (unknown job in after), or PB013 (the run has different partitions); then
nothing of the statement is enqueued.';

-- Spark looks at the columns before it writes.

create or replace trigger enqueue_inbox_rows
after insert on pgbaton.inbox_row
referencing new table as added
for each statement execute function pgbaton.enqueue_inbox_rows();

-- A constraint trigger cannot be replaced.
drop trigger if exists note_enqueue_counts on pgbaton.enqueue_ledger;
create constraint trigger note_enqueue_counts
after insert on pgbaton.enqueue_ledger
deferrable initially deferred
for each row when (new.jobs is null) execute function pgbaton.note_enqueue_counts();

create or replace view pgbaton.spark_inbox as
select
    null::text as run_id,
    null::text as write_id,
    null::text as queue,
    null::integer as part,
    null::integer as first_row,
    null::bytea as packed_payload,
    null::bytea as packed_singleton_key,
    null::bytea as packed_priority,
    null::bytea as packed_job_type,
    null::bytea as packed_tags,
    null::bytea as packed_run_at,
    null::bytea as packed_dedup_id,
    null::bytea as packed_after,
    null::bytea as packed_on_failed,
    null::bytea as packed_expires_at,
    null::bytea as packed_expires_in,
    null::bytea as packed_order_no,
    null::text as attempt,
    null::boolean as sets_aside
where false;
comment on view pgbaton.spark_inbox is
'spark_stage for clients that can only insert, such as the JDBC writer of Spark: each row is a chunk of jobs. The view
is always empty. The write begins with an empty spark_stage of part -1 and ends with spark_commit, both with write_id.
first_row: the number of the chunk''s first job in its part, from 1. A chunk may be sent more than once.
attempt: instead of write_id, for a client that passes attempts to spark_commit.
sets_aside: bad rows are kept for spark_bad_rows, and the others are staged.
The packed columns hold the UTF-8 text of each job''s value, with byte 1 as an escape: followed by "," it ends a value,
by "n" it is null, and by "e" it is byte 1 itself. run_at and expires_at are in microseconds since 1970, and expires_in
in seconds; tags and after are array literals. Only packed_payload is required.';

create or replace trigger spark_inbox_row
instead of insert on pgbaton.spark_inbox
for each row execute function pgbaton.spark_inbox_row();
