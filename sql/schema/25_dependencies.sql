-- Jobs that wait for other jobs. The waiting job is the child, and those it waits for are its parents.

create sequence pgbaton.edge_seq as bigint;
comment on sequence pgbaton.edge_seq is
'A flag: unused until a job waits for another or a queue gets a limit. Until then, hot calls skip the work for both. It
is a sequence because every snapshot sees its current value, without a lock or a dead row.';

create table pgbaton.job_edge (
    child_id bigint not null,
    parent_id bigint not null,
    day date not null,
    ordinal integer not null,
    constraint job_edge_pkey primary key (child_id, ordinal)
);
comment on table pgbaton.job_edge is
'Which job waits for which. A row changes only when the parent is replaced or requeued, and is deleted with the child.
Whether an edge is settled is not stored: the parent''s state tells.';
comment on column pgbaton.job_edge.child_id is 'The job that waits.';
comment on column pgbaton.job_edge.parent_id is 'The job that it waits for.';
comment on column pgbaton.job_edge.day is 'UTC day of the child.';
comment on column pgbaton.job_edge.ordinal is 'Number of the edge within its child, from 0.';

-- The children of a job: needed when it finishes without completing, and before it is erased.
create index job_edge_parent_id_idx on pgbaton.job_edge (parent_id);

create table pgbaton.job_wait (
    child_id bigint not null,
    parent_id bigint,
    run_at timestamptz,
    blocked_at timestamptz,
    queue_id integer not null,
    level integer not null,
    no integer not null,
    ordinal integer,
    edges integer not null,
    on_failed text not null,
    constraint job_wait_pkey primary key (child_id, level, no),
    constraint job_wait_on_failed_check check (on_failed in ('wait', 'cancel', 'run', 'supersede'))
);
comment on table pgbaton.job_wait is
'The unsettled dependencies of a job, as a tree: its edges in groups of 16, those groups in groups of 16, and so on up
to one root. A row is deleted when its whole group is settled. A group of edges watches only its last unsettled parent,
and looks for the next when that one finishes. So parents that finish concurrently update no common row, and the cost of
a finish does not grow with the number of parents.';
comment on column pgbaton.job_wait.child_id is 'The job that waits: its span has a run_at of infinity.';
comment on column pgbaton.job_wait.parent_id is 'The watched parent; null above level 0.';
comment on column pgbaton.job_wait.run_at is 'When the job may run once it no longer waits; null for immediately.';
comment on column pgbaton.job_wait.blocked_at is
'With on_failed wait: when a parent of the group was found to have failed, or finished without completing.';
comment on column pgbaton.job_wait.queue_id is 'Queue of the child.';
comment on column pgbaton.job_wait.level is '0: a group of edges; n: a group of groups of level n - 1.';
comment on column pgbaton.job_wait.no is 'Number of the group in its level: ordinal / 16 ^ (level + 1).';
comment on column pgbaton.job_wait.ordinal is 'The watched edge. The later edges of the group are settled.';
comment on column pgbaton.job_wait.edges is 'How many edges the child has.';
comment on column pgbaton.job_wait.on_failed is
'What happens to the child if a parent does not complete: wait, cancel or run. supersede acts as run, and marks a job
that waits for claimed jobs which it could not replace.';

-- The groups that watch a finished job.
create index job_wait_parent_id_idx on pgbaton.job_wait (parent_id) where parent_id is not null;
-- blocked_jobs: the jobs whose parents have failed.
create index job_wait_blocked_idx on pgbaton.job_wait (blocked_at) where blocked_at is not null;

create type pgbaton.job_dependency as (
    job_id bigint,
    waits_for bigint,
    queue text,
    state pgbaton.job_state,
    resolution text,
    on_failed text,
    is_settled boolean,
    job_type text
);
comment on type pgbaton.job_dependency is
'A job that waits or waited for another one: job_id for waits_for.
queue, state, resolution, job_type: of the other job, not the one that was queried.
on_failed: null once job_id no longer waits, and supersede if it waits for a claimed job that it could not replace.
is_settled: it no longer waits for that job.
May be null: queue, state, resolution, on_failed, job_type.';

create type pgbaton.blocked_job as (
    queue text,
    job_id bigint,
    waits_for bigint,
    waits_for_queue text,
    state pgbaton.job_state,
    resolution text,
    last_error text,
    blocked_since timestamptz
);
comment on type pgbaton.blocked_job is
'A job that waits for one that failed or finished without completing, with that job''s id, state and last error.
state: that of waits_for; null if it was deleted, or the role may not see its queue.
May be null: waits_for_queue, state, resolution, last_error.';
