-- Concurrency and rate limits. A job starts when each limit of its queue has a free permit.

create type pgbaton.limit_kind as enum ('running', 'rate', 'burst', 'key', 'key_rate', 'key_burst');
comment on type pgbaton.limit_kind is
'What a queue limit counts. running: leased jobs; rate: starts within an interval; burst: starts within a part of that
interval; key: leased jobs of one key; key_rate: starts of one key within an interval; key_burst: the same within a part
of that interval.';

create table pgbaton.queue_limit (
    queue_id integer not null references pgbaton.queue (id),
    kind pgbaton.limit_kind not null,
    size integer not null,
    permits integer not null,
    last_no integer not null,
    refill interval,
    constraint queue_limit_pkey primary key (queue_id, kind)
);
comment on table pgbaton.queue_limit is 'The limits of queues. Only claims on a queue that has limits read it.';
comment on column pgbaton.queue_limit.queue_id is 'Its queue.';
comment on column pgbaton.queue_limit.kind is 'What it counts.';
comment on column pgbaton.queue_limit.size is 'How many jobs may run or start under this limit.';
comment on column pgbaton.queue_limit.permits is
'How many permits share that size, numbered from 1. Limits per key have none.';
comment on column pgbaton.queue_limit.last_no is
'The highest permit number in use. Above permits if max_running was lowered below the number of running jobs.';
comment on column pgbaton.queue_limit.refill is
'How long a start counts against a rate or burst limit; null for running and key.';

create sequence pgbaton.permit_seq as bigint;
comment on sequence pgbaton.permit_seq is
'Versions of the rows of permit and key_start. Unused until a queue gets a limit.';

create table pgbaton.permit (
    queue_id integer not null,
    kind pgbaton.limit_kind not null,
    no integer not null,
    version bigint not null,
    units integer not null,
    used integer not null,
    ordinal integer,
    lease_token bigint,
    free_at timestamptz,
    constraint permit_pkey primary key (queue_id, kind, no, version)
) with (fillfactor = 70, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
comment on table pgbaton.permit is
'The permits of queue limits. A claim takes one by locking its row, without waiting, and giving it a higher version.
Lookups start at the newest version, so they never scan dead rows. A running permit is free when its claim has fewer
jobs left than its ordinal. A rate permit is free at free_at, or when its jobs were released unstarted.';
comment on column pgbaton.permit.queue_id is 'Its queue.';
comment on column pgbaton.permit.kind is 'Its limit.';
comment on column pgbaton.permit.no is 'Number of the permit within its limit.';
comment on column pgbaton.permit.version is 'Increases with each use.';
comment on column pgbaton.permit.units is 'How many jobs it admits; 1 for running.';
comment on column pgbaton.permit.used is
'How many of its units were taken. free_at and ordinal tell whether they still count.';
comment on column pgbaton.permit.ordinal is
'running: its rank among the permits of its claim; null if it was never used.';
comment on column pgbaton.permit.lease_token is 'Token of the claim that used it last.';
comment on column pgbaton.permit.free_at is 'rate, burst: when all of its units are free again.';

create table pgbaton.key_start (
    queue_id integer not null,
    singleton_key text not null,
    version bigint not null,
    last_at timestamptz not null,
    put_off_until timestamptz,
    starts timestamptz[] not null,
    constraint key_start_pkey primary key (queue_id, singleton_key, version)
) with (fillfactor = 70, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
comment on table pgbaton.key_start is
'Recent start times of each key, in queues with a rate limit per key. Only the holder of the key''s baton starts a job,
and that replaces the row with a higher version. Lookups start at the newest version, so they never scan dead rows.';
comment on column pgbaton.key_start.queue_id is 'Its queue.';
comment on column pgbaton.key_start.singleton_key is 'Its key.';
comment on column pgbaton.key_start.version is 'Increases with each start.';
comment on column pgbaton.key_start.last_at is 'The last start. Maintenance deletes the row one rate interval later.';
comment on column pgbaton.key_start.put_off_until is
'The time to which the limit deferred the key''s holder; null if it has not since the last start. The holder counts as
throttled while its run_at equals this.';
comment on column pgbaton.key_start.starts is 'The starts that may still count against the limit, oldest first.';

-- Maintenance: the rows whose interval has passed.
create index key_start_last_at_idx on pgbaton.key_start (queue_id, last_at);
