-- Bulk writes from Spark and JDBC: the inbox, staged chunks, and the ledger that enqueues each run only once.

-- No index, since rows are never looked up. Unlogged, since a committed row has already become a job.
create unlogged table pgbaton.inbox_row (
    run_at timestamptz,
    order_no bigint,
    priority integer default 100,
    part integer,
    parts integer,
    queue text,
    singleton_key text,
    job_type text default '',
    dedup_id text,
    run_id text,
    tags text[] default '{}',
    payload jsonb default '{}',
    after bigint[],
    on_failed text,
    inserted_at timestamptz default statement_timestamp()
);
comment on table pgbaton.inbox_row is
'Rows inserted through the view enqueue_inbox. A trigger turns them into jobs in the same transaction, and
run_maintenance deletes the leftover rows.';
comment on column pgbaton.inbox_row.run_at is 'As in enqueue_job.';
comment on column pgbaton.inbox_row.order_no is 'Order among the rows of one statement; null comes last.';
comment on column pgbaton.inbox_row.priority is 'As in enqueue_job.';
comment on column pgbaton.inbox_row.part is 'Number of the partition, from 0.';
comment on column pgbaton.inbox_row.parts is 'How many partitions the run has.';
comment on column pgbaton.inbox_row.queue is 'Name of the target queue.';
comment on column pgbaton.inbox_row.singleton_key is 'As in enqueue_job.';
comment on column pgbaton.inbox_row.job_type is 'As in enqueue_job.';
comment on column pgbaton.inbox_row.dedup_id is 'As in enqueue_job; a duplicate row is skipped.';
comment on column pgbaton.inbox_row.run_id is 'The run, each of whose partitions is enqueued only once; null for none.';
comment on column pgbaton.inbox_row.tags is 'As in enqueue_job.';
comment on column pgbaton.inbox_row.payload is 'As in enqueue_job.';
comment on column pgbaton.inbox_row.after is 'As in enqueue_job.';
comment on column pgbaton.inbox_row.on_failed is 'As in enqueue_job.';
comment on column pgbaton.inbox_row.inserted_at is 'Tells a new row from one that is restored from a dump.';

-- Not compressed here: a large payload is compressed once, when it is stored in job.
alter table pgbaton.inbox_row alter column payload set storage external;

-- Unlogged: if a crash loses chunks, spark_commit notices, and the run starts again.
create unlogged table pgbaton.spark_chunk (
    attempt uuid not null,
    staged_at timestamptz not null,
    chunk_no integer not null,
    part integer not null,
    jobs integer not null,
    queue_id integer not null,
    day date not null,
    digest numeric not null,
    queue text not null,
    run_id text not null,
    los bigint[],
    his bigint[],
    range_los bigint[],
    range_his bigint[],
    payloads jsonb[],
    singleton_keys text[],
    priorities integer[],
    job_types text[],
    tags text[],
    run_ats timestamptz[],
    dedup_ids text[],
    order_nos bigint[],
    waits jsonb[],
    write_id uuid,
    expires_ats timestamptz[],
    expires_ins interval[],
    bad_rows jsonb[],
    constraint spark_chunk_pkey primary key (attempt, chunk_no)
);
comment on table pgbaton.spark_chunk is
'Rows staged by spark_stage until spark_commit turns them into jobs. A chunk holds thousands as parallel arrays. A chunk
is called stored if its payloads were written straight to pgbaton.job, where they are not visible as jobs before the
commit.';
comment on column pgbaton.spark_chunk.attempt is 'The task attempt that staged it.';
comment on column pgbaton.spark_chunk.staged_at is 'When it was staged.';
comment on column pgbaton.spark_chunk.chunk_no is 'Order of the chunks of an attempt.';
comment on column pgbaton.spark_chunk.part is 'Number of the partition.';
comment on column pgbaton.spark_chunk.digest is 'Sum of the hashes of its rows, so independent of their order.';
comment on column pgbaton.spark_chunk.queue is 'Name of the target queue.';
comment on column pgbaton.spark_chunk.run_id is 'The run.';
comment on column pgbaton.spark_chunk.jobs is 'Number of rows.';
comment on column pgbaton.spark_chunk.los is 'For a stored chunk: the first id of each span to create. Otherwise null.';
comment on column pgbaton.spark_chunk.his is
'The last id of each of those spans. In a stored chunk, singleton_keys and run_ats have one entry for each span, and
priorities, job_types and tags one in all.';
comment on column pgbaton.spark_chunk.range_los is 'For a stored chunk: the first id of each range of consecutive ids.';
comment on column pgbaton.spark_chunk.range_his is 'The last id of each of those ranges.';
comment on column pgbaton.spark_chunk.day is 'UTC day of staging, which is job.day for a stored chunk.';
comment on column pgbaton.spark_chunk.queue_id is
'Id of the queue at staging, in case it is dropped and created again.';
comment on column pgbaton.spark_chunk.payloads is 'Payloads; null for a stored chunk.';
comment on column pgbaton.spark_chunk.singleton_keys is 'Keys; null for none.';
comment on column pgbaton.spark_chunk.priorities is 'Priorities; null for the default.';
comment on column pgbaton.spark_chunk.job_types is 'Job types; null for the default.';
comment on column pgbaton.spark_chunk.tags is 'The tags of each job as an array literal; null for the default.';
comment on column pgbaton.spark_chunk.run_ats is 'The earliest time at which each job may run; null for none.';
comment on column pgbaton.spark_chunk.dedup_ids is 'Deduplication ids; null for none.';
comment on column pgbaton.spark_chunk.order_nos is 'Order among all rows of the run; null for none.';
comment on column pgbaton.spark_chunk.waits is
'The dependencies of each job, as an object with after, on_failed and run_at; null for none.';
comment on column pgbaton.spark_chunk.write_id is 'The execution of the run that staged it, if the caller gave one.';
comment on column pgbaton.spark_chunk.expires_ats is 'The deadline of each job; null for none.';
comment on column pgbaton.spark_chunk.expires_ins is 'The same as a duration from the due time; null for none.';
comment on column pgbaton.spark_chunk.bad_rows is 'Rows that were set aside, for spark_bad_rows; not counted in jobs.';

-- Written once and read once: compression would cost more than it saves.
alter table pgbaton.spark_chunk
alter column los set storage external,
alter column his set storage external,
alter column range_los set storage external,
alter column range_his set storage external,
alter column payloads set storage external,
alter column singleton_keys set storage external,
alter column priorities set storage external,
alter column job_types set storage external,
alter column tags set storage external,
alter column run_ats set storage external,
alter column dedup_ids set storage external,
alter column order_nos set storage external,
alter column waits set storage external;
create index spark_chunk_run_idx on pgbaton.spark_chunk (run_id);

create table pgbaton.enqueue_run (
    run_id text not null,
    queue_ids integer[] not null,
    begun_at timestamptz not null,
    parts integer not null,
    fingerprint text,
    constraint enqueue_run_pkey primary key (run_id, queue_ids)
);
comment on table pgbaton.enqueue_run is
'Runs: DataFrames and micro-batches that are enqueued once, however often they are sent.';
comment on column pgbaton.enqueue_run.run_id is 'Name of the run, chosen by the producer.';
comment on column pgbaton.enqueue_run.queue_ids is
'The queues to which the producer''s role is restricted; {} if it is not. Part of the key, so that roles restricted to
other queues have runs of their own.';
comment on column pgbaton.enqueue_run.begun_at is 'When it was first seen.';
comment on column pgbaton.enqueue_run.parts is
'Number of partitions, each enqueued in its own transaction; 0 if the run is one transaction.';
comment on column pgbaton.enqueue_run.fingerprint is 'Identifies its data, if the producer gave a fingerprint.';

create index enqueue_run_begun_idx on pgbaton.enqueue_run (begun_at);

create table pgbaton.enqueue_ledger (
    run_id text not null,
    queue_id integer not null,
    part integer not null,
    xid xid8 not null,
    noted_at timestamptz not null,
    jobs bigint,
    duplicates bigint,
    queue_ids integer[] not null,
    fingerprint text,
    origin text,
    next_key bytea,
    constraint enqueue_ledger_pkey primary key (run_id, queue_id, part)
);
comment on table pgbaton.enqueue_ledger is
'The enqueued partitions of each run, by queue. A row commits with its jobs, so a partition is enqueued only once.';
comment on column pgbaton.enqueue_ledger.run_id is 'The run.';
comment on column pgbaton.enqueue_ledger.queue_id is
'The target queue. 0 in rows of format 1, which did not record it: the partition counts as done for every queue.';
comment on column pgbaton.enqueue_ledger.part is 'The partition; 0 when the run is one transaction.';
comment on column pgbaton.enqueue_ledger.xid is 'The transaction that enqueued it.';
comment on column pgbaton.enqueue_ledger.noted_at is 'When that transaction finished enqueuing.';
comment on column pgbaton.enqueue_ledger.jobs is 'Number of jobs enqueued; null only before the commit.';
comment on column pgbaton.enqueue_ledger.duplicates is 'Number of rows that were skipped for their dedup_id.';
comment on column pgbaton.enqueue_ledger.queue_ids is 'As in enqueue_run; with run_id it identifies the run.';
comment on column pgbaton.enqueue_ledger.fingerprint is
'Count and digest of the rows that spark_commit added to this queue. If null, the fingerprint in enqueue_run applies.';
comment on column pgbaton.enqueue_ledger.origin is 'As passed to spark_commit.';
comment on column pgbaton.enqueue_ledger.next_key is
'While a run commits in slices: the keys that sort before this one, by their UTF-8 bytes, are enqueued. Null when the
run is complete.';

create table pgbaton.enqueue_range (
    run_id text not null,
    lo bigint not null,
    queue_id integer not null,
    part integer not null,
    day date not null,
    jobs integer not null,
    los bigint[] not null,
    his bigint[] not null,
    producer text,
    constraint enqueue_range_pkey primary key (run_id, lo)
);
comment on table pgbaton.enqueue_range is
'The job ids of each run: one row for each statement or chunk that enqueued jobs.';
comment on column pgbaton.enqueue_range.run_id is 'The run.';
comment on column pgbaton.enqueue_range.lo is 'The first job id, which orders the rows of a run.';
comment on column pgbaton.enqueue_range.queue_id is 'The target queue.';
comment on column pgbaton.enqueue_range.part is 'As in enqueue_ledger.';
comment on column pgbaton.enqueue_range.day is 'UTC day just before the enqueue: job.day, or the day before it.';
comment on column pgbaton.enqueue_range.jobs is 'Number of jobs.';
comment on column pgbaton.enqueue_range.los is 'The first id of each range of consecutive ids.';
comment on column pgbaton.enqueue_range.his is 'The last id of each of those ranges.';
comment on column pgbaton.enqueue_range.producer is
'The role that enqueued them, and may read their outcomes. Null if it was not recorded; any producer may then.';

create table pgbaton.enqueue_duplicate (
    run_id text not null,
    job_id bigint not null,
    queue_id integer not null,
    part integer not null,
    dedup_id text not null,
    constraint enqueue_duplicate_pkey primary key (run_id, job_id, part, dedup_id)
);
comment on table pgbaton.enqueue_duplicate is
'The rows of runs that were skipped as duplicates, and the earlier jobs that have their dedup ids.';
comment on column pgbaton.enqueue_duplicate.run_id is 'The run.';
comment on column pgbaton.enqueue_duplicate.job_id is 'The earlier job.';
comment on column pgbaton.enqueue_duplicate.queue_id is 'Its queue.';
comment on column pgbaton.enqueue_duplicate.part is 'As in enqueue_ledger.';
comment on column pgbaton.enqueue_duplicate.dedup_id is 'The dedup id of the row.';

create type pgbaton.run_outcome as (
    id bigint,
    queue text,
    part integer,
    singleton_key text,
    payload jsonb,
    state pgbaton.job_state,
    resolution text,
    attempt integer,
    claimed_at timestamptz,
    ended_at timestamptz,
    last_error text,
    result jsonb,
    dedup_id text,
    tenant text
);
comment on type pgbaton.run_outcome is
'The outcome of a job of a run. attempt: attempts made; last_error: of the last failed attempt. tenant: null if
the job has none.';

create type pgbaton.run_report as (
    queue text,
    enqueued bigint,
    waiting bigint,
    running bigint,
    failed bigint,
    completed bigint,
    stopped bigint,
    gone bigint,
    p95 interval,
    errors jsonb
);
comment on type pgbaton.run_report is
'The progress of a run in a queue: its jobs that are waiting (including for a retry), running, permanently failed,
completed, or otherwise finished. gone: deleted or past retention. p95: 95th percentile of the time from claim to
completion. errors: the 20 most frequent errors of failed jobs, as [{"error": first 200 characters, "jobs": count}].';
