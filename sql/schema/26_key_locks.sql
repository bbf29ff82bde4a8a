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
'The right to decide whether a key is idle. No call waits for it: one that cannot lock the row, or finds none, leaves a
baton_release row instead. Created and deleted together with the row of key_lock.';
comment on column pgbaton.baton_lock.queue_id is 'Queue of the key.';
comment on column pgbaton.baton_lock.singleton_key is 'The key; empty for jobs without one.';
comment on column pgbaton.baton_lock.expires_at is 'When maintenance deletes both rows, if the key is idle then.';
create index baton_lock_expires_at_idx on pgbaton.baton_lock (expires_at);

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
comment on column pgbaton.deferred_release.id is 'The number it had in baton_release.';
comment on column pgbaton.deferred_release.queue_id is 'Queue of the key.';
comment on column pgbaton.deferred_release.blockers is 'Open transactions, one of which holds the key''s baton lock.';
comment on column pgbaton.deferred_release.singleton_key is 'The key.';
