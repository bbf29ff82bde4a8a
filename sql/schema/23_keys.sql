-- Order per key: the locks of keys, paused keys, and the events that one call leaves for the next claim.

create table pgbaton.key_lock (
    queue_id integer not null,
    singleton_key text collate "C" not null,
    constraint key_lock_pkey primary key (queue_id, singleton_key)
);
comment on table pgbaton.key_lock is
'The producers'' lock of each key in use, held until commit so that job order is commit order. Row locks need no room
in the server''s lock table. Rows hold no state, are never updated, and are created on demand.';
comment on column pgbaton.key_lock.queue_id is 'Queue of the key.';
comment on column pgbaton.key_lock.singleton_key is 'The key; empty for jobs without one.';

create table pgbaton.baton_lock (
    queue_id integer not null,
    singleton_key text collate "C" not null,
    expires_at timestamptz not null,
    constraint baton_lock_pkey primary key (queue_id, singleton_key)
);
comment on table pgbaton.baton_lock is
'The right to decide about a key: FOR UPDATE that it is idle, and FOR NO KEY UPDATE which job holds it. Producers lock
it FOR KEY SHARE. No call waits for it: one that cannot lock the row, or finds none, leaves a baton_release row instead.
Created and deleted together with the row of key_lock.';
comment on column pgbaton.baton_lock.queue_id is 'Queue of the key.';
comment on column pgbaton.baton_lock.singleton_key is 'The key; empty for jobs without one.';
comment on column pgbaton.baton_lock.expires_at is 'When maintenance deletes both rows, if the key is idle then.';

create index baton_lock_expires_at_idx on pgbaton.baton_lock (expires_at);

create table pgbaton.baton_release (
    id bigint not null constraint baton_release_pkey primary key,
    queue_id integer not null,
    singleton_key text,
    parent_id bigint,
    blockers xid8[]
);
comment on table pgbaton.baton_release is
'Events for the next claim: keys whose baton was released while a producer of the key was still open, keys that were
resumed, and parent jobs that finished or may have. The claim passes the batons on and releases the children that no
longer wait.';
comment on column pgbaton.baton_release.id is 'Event number.';
comment on column pgbaton.baton_release.queue_id is 'Queue of the key.';
comment on column pgbaton.baton_release.singleton_key is
'The key. If the row has a parent_id: the tag of the children''s tenant, or empty; after "only " if the row covers
just the children in its queue. Null for several keys of the queue:
with blockers, those in deferred_release; without, those that failed jobs no longer block.';
comment on column pgbaton.baton_release.parent_id is 'The job that others wait for; null for an event about keys.';
comment on column pgbaton.baton_release.blockers is 'Identifies the rows of deferred_release that this row stands for.';

create sequence pgbaton.baton_release_id_seq as bigint owned by pgbaton.baton_release.id;
comment on sequence pgbaton.baton_release_id_seq is 'Ids of baton_release and rewind.';
-- Assigns the transaction id before it allocates the row's id. The watermarks rely on that order to tell when no row
-- can appear below an id any more.
alter table pgbaton.baton_release alter column id set default
case when pg_current_xact_id() is not null then nextval('pgbaton.baton_release_id_seq') end;
-- The id is an expression, so that searches by id alone cannot scan this index.
create index baton_release_key_idx on pgbaton.baton_release (queue_id, singleton_key, (id + 0));

create sequence pgbaton.release_floor_seq as bigint;
comment on sequence pgbaton.release_floor_seq is
'Claims ignore rows of baton_release and rewind below this id; the periodic sweep finds any that remain. It is a
sequence because that is not transactional and leaves no dead rows.';

create table pgbaton.deferred_release (
    id bigint not null,
    queue_id integer not null,
    blockers xid8[] not null,
    singleton_key text not null,
    constraint deferred_release_pkey primary key (queue_id, blockers, id)
);
comment on table pgbaton.deferred_release is
'Release rows that an open transaction blocks, moved out of the way of claims. One row of baton_release stands for all
rows with the same queue and blockers.';
comment on column pgbaton.deferred_release.id is 'The id that it had in baton_release.';
comment on column pgbaton.deferred_release.queue_id is 'Queue of the key.';
comment on column pgbaton.deferred_release.blockers is 'Open transactions, one of which holds the key''s baton lock.';
comment on column pgbaton.deferred_release.singleton_key is 'The key.';

create sequence pgbaton.pause_xid_seq as bigint;
comment on sequence pgbaton.pause_xid_seq is
'The highest id of a transaction that paused a key or added a timed pause. A sequence, so that every snapshot reads its
current value.';

create table pgbaton.paused_key (
    queue_id integer not null references pgbaton.queue (id),
    singleton_key text not null,
    paused_at timestamptz not null,
    constraint paused_key_pkey primary key (queue_id, singleton_key)
);
comment on table pgbaton.paused_key is 'Keys whose jobs cannot be claimed until resume_key.';
comment on column pgbaton.paused_key.queue_id is 'Queue of the key.';
comment on column pgbaton.paused_key.singleton_key is 'The key.';
comment on column pgbaton.paused_key.paused_at is 'When it was paused.';

create type pgbaton.key_info as (
    queue text,
    singleton_key text,
    policy pgbaton.queue_policy,
    paused_at timestamptz,
    holder_id bigint,
    waiting_count bigint,
    waiting_ids bigint[],
    why_locked text
);
comment on type pgbaton.key_info is
'The current state of a key.
paused_at: since when it is paused.
holder_id: the job that holds it.
waiting_count: a lower bound if it is 10,000 or more.
waiting_ids: the first jobs behind the holder, in key order.
why_locked: names the open transaction that has locked it, so that other enqueues for it wait, and the sessions that
wait. For a new or long idle key, it can only name the transactions that may have locked it.
May be null: paused_at, holder_id, why_locked.';

create type pgbaton.listed_key as (
    queue text,
    singleton_key text,
    queue_depth bigint,
    current_job_id bigint,
    current_state pgbaton.job_state,
    current_retry_count integer,
    blocked_duration interval,
    is_paused boolean,
    paused_at timestamptz,
    waiting_count bigint
);
comment on type pgbaton.listed_key is
'A key in a list.
queue_depth: its live jobs; null in the lists of the busiest and the paused keys.
current_job_id, current_state, current_retry_count: of the job that holds the key.
blocked_duration: how long that job has held up the others, since its last attempt began or ended; null if it does not.
A running job counts too, unlike in blocked_keys. Among paused keys, only one that has failed or awaits a retry.
waiting_count: the jobs behind it. Among the busiest keys, 1,000 or more is an estimate; among the paused, null.
May be null: queue_depth, current_job_id, current_state, blocked_duration, paused_at, waiting_count.';

create type pgbaton.blocked_key as (
    queue text,
    singleton_key text,
    job_id bigint,
    state pgbaton.job_state,
    blocked_since timestamptz,
    attempts integer,
    last_error text,
    waiting_count bigint,
    next_run_at timestamptz
);
comment on type pgbaton.blocked_key is
'A key of a FIFO queue and the job that holds it.
waiting_count: the jobs that wait behind it.
next_run_at: when the holder runs again automatically; null if it will not.
May be null: last_error, next_run_at.';
