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
'Each row that is inserted here becomes a job: the way in for tools that can only write tables. The view is always
empty. queue is needed. payload, priority, singleton_key, job_type, tags, run_at, dedup_id, after and on_failed are
parameters of enqueue_job, where null is the default; a row whose dedup_id is known becomes no job. order_no orders the
rows of one statement; without it their input order counts.
run_id, part and parts belong together: the rows are the partition number part, of parts partitions, of a run. A
partition is one transaction and is enqueued once: when it comes again, its rows become no jobs.
Raises what enqueue_batch raises, PB002 (a job of after is not known), or PB013 (the run has other partitions), and then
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
    null::bytea as packed_on_failed
where false;
comment on view pgbaton.spark_inbox is
'spark_stage for clients that can only insert, such as the JDBC writer of Spark: each row is a chunk of jobs. The view
is always empty. The write begins with an empty spark_stage of part -1 and ends with spark_commit, both with write_id.
first_row: the number of the chunk''s first job in its part, from 1. A chunk may be sent more than once.
The packed columns hold the UTF-8 text of each job''s value, with byte 1 as an escape: followed by "," it ends a value,
by "n" it is null, and by "e" it is byte 1 itself. run_at is in microseconds since 1970; tags and after are array
literals. Only packed_payload is required.';

create or replace trigger spark_inbox_row
instead of insert on pgbaton.spark_inbox
for each row execute function pgbaton.spark_inbox_row();
