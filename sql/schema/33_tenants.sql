-- Tenants. Each has lanes of its own, and the lanes with claimable jobs take turns.

create table pgbaton.turn (
    position bigint not null,
    ring_id integer not null,
    lane_id integer not null,
    added_by xid8,
    constraint turn_pkey primary key (lane_id, position)
) with (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
comment on table pgbaton.turn is
'The place of a tenant''s lane in its ring. A claim serves the first rows, and replaces all those of each served lane by
one at the end.';
comment on column pgbaton.turn.position is 'Orders the turn against other turns, and against jobs without a tenant.';
comment on column pgbaton.turn.ring_id is 'As lane.ring_id.';
comment on column pgbaton.turn.lane_id is 'The tenant''s lane.';
comment on column pgbaton.turn.added_by is
'For a private turn: the only transaction that relies on it. Whoever sees the turn also sees the jobs it stands for.';

-- Claims: the next turns of a ring.
create index turn_ring_idx on pgbaton.turn (ring_id, position);
-- A transaction adds one private turn to a lane, without a read that could fail under SERIALIZABLE.
create unique index turn_private_idx on pgbaton.turn (added_by, lane_id) where added_by is not null;

create table pgbaton.joint_turn (
    position bigint not null,
    queue_id integer not null,
    priority integer not null,
    tenant text collate "C" not null,
    lane_ids integer[] not null,
    ring_ids integer[] not null,
    constraint joint_turn_pkey primary key (queue_id, priority, position)
) with (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
comment on table pgbaton.joint_turn is
'One turn for several lanes of a tenant, so that a claim moves one row however many job types and tags the tenant has.
No other transaction relies on it: whoever sees the row also sees the jobs it stands for.';
comment on column pgbaton.joint_turn.position is 'As turn.position.';
comment on column pgbaton.joint_turn.queue_id is 'Its queue.';
comment on column pgbaton.joint_turn.priority is 'The priority of its lanes.';
comment on column pgbaton.joint_turn.tenant is 'Its tenant.';
comment on column pgbaton.joint_turn.lane_ids is 'Its lanes. Unless the tenant has limits, the first is served next.';
comment on column pgbaton.joint_turn.ring_ids is 'The ring of each lane. It tells which workers take the lane.';

-- Claims: the other joint turns of the tenant that is being served.
create index joint_turn_tenant_idx on pgbaton.joint_turn (tenant, queue_id, position);

create table pgbaton.deferred_turn (
    due_at timestamptz not null,
    queue_id integer not null,
    lane_id integer not null
) with (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
comment on table pgbaton.deferred_turn is
'Lanes that left their ring for a pause or a rate. They become due like delayed jobs, under the same watermark.';
comment on column pgbaton.deferred_turn.due_at is 'When the lane gets a turn again.';
comment on column pgbaton.deferred_turn.queue_id is 'Its queue.';
comment on column pgbaton.deferred_turn.lane_id is 'The tenant''s lane.';

-- The predicate is always true. Lookups by lane do not imply it, so they cannot scan this index.
create index deferred_turn_due_idx on pgbaton.deferred_turn (due_at) where (lane_id < 0) is true;
create index deferred_turn_lane_idx on pgbaton.deferred_turn (queue_id, lane_id, due_at);
alter table pgbaton.deferred_turn replica identity full;

create sequence pgbaton.hold_seq as bigint;
comment on sequence pgbaton.hold_seq is
'A flag like edge_seq: unused until the first timed pause or limit of a tenant.';

create table pgbaton.timed_pause (
    paused_at timestamptz not null,
    ends_at timestamptz not null,
    queue_id integer not null,
    tenant text collate "C" not null,
    added_by xid8,
    snoozed_since timestamptz,
    previous_at timestamptz
);
comment on table pgbaton.timed_pause is
'Pauses of tenants and queues. The one that ends last counts. Transactions share no key, so adding one never waits.';
comment on column pgbaton.timed_pause.paused_at is 'When it began.';
comment on column pgbaton.timed_pause.ends_at is 'When it ends.';
comment on column pgbaton.timed_pause.queue_id is 'Its queue.';
comment on column pgbaton.timed_pause.tenant is 'Its tenant; empty for the whole queue.';
comment on column pgbaton.timed_pause.added_by is
'The transaction that added it; null for its further pauses of the tenant.';
comment on column pgbaton.timed_pause.snoozed_since is
'If a snooze asked for it: when the first of the pauses began that have followed each other since.';
comment on column pgbaton.timed_pause.previous_at is 'When the last of those began that had ended before this one.';

create index timed_pause_tenant_idx on pgbaton.timed_pause (queue_id, tenant, ends_at);
-- Maintenance and health. Claims do not imply the predicate, so they cannot scan it.
create index timed_pause_end_idx on pgbaton.timed_pause (ends_at) where paused_at < ends_at;
-- Claims above READ COMMITTED: the pauses that their snapshot misses.
create unique index timed_pause_added_idx on pgbaton.timed_pause (added_by, queue_id, tenant)
where added_by is not null;
alter table pgbaton.timed_pause replica identity full;

create table pgbaton.tenant_limit (
    queue_id integer not null,
    max_running integer,
    rate_count integer,
    rate_interval interval,
    tenant text collate "C" not null,
    inherits_max_running boolean not null default false,
    inherits_rate boolean not null default false,
    constraint tenant_limit_pkey primary key (queue_id, tenant)
);
comment on table pgbaton.tenant_limit is 'The limits of tenants. A tenant''s row also has those that it inherits.';
comment on column pgbaton.tenant_limit.queue_id is 'Its queue.';
comment on column pgbaton.tenant_limit.max_running is 'How many of its jobs may be leased.';
comment on column pgbaton.tenant_limit.rate_count is 'How many may start within rate_interval.';
comment on column pgbaton.tenant_limit.rate_interval is 'The length of the sliding window.';
comment on column pgbaton.tenant_limit.tenant is 'Its tenant; empty for the default of the queue.';
comment on column pgbaton.tenant_limit.inherits_max_running is 'Whether max_running is a copy of the default''s.';
comment on column pgbaton.tenant_limit.inherits_rate is 'Whether the rate is a copy of the default''s.';

-- _has_tenant_rate: whether any tenant has a rate.
create index tenant_limit_rate_idx on pgbaton.tenant_limit (queue_id) where rate_count is not null;

create table pgbaton.tenant_usage (
    version bigint not null,
    queue_id integer not null,
    tenant text collate "C" not null,
    lease_tokens bigint[] not null,
    early_tokens bigint[] not null,
    lane_ids integer[] not null,
    constraint tenant_usage_pkey primary key (queue_id, tenant, version)
) with (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
comment on table pgbaton.tenant_usage is
'The claims of a limited tenant. Each claim updates the row, so one with an outdated snapshot gets 40001.';
comment on column pgbaton.tenant_usage.version is
'Rises with each update, so that readers skip dead rows. Version 0 is an extra row that makes first claims collide.';
comment on column pgbaton.tenant_usage.queue_id is 'Its queue.';
comment on column pgbaton.tenant_usage.tenant is 'Its tenant.';
comment on column pgbaton.tenant_usage.lease_tokens is
'The claims that may still hold jobs of the tenant. Running jobs are counted from their leases, so no slot can leak.';
comment on column pgbaton.tenant_usage.early_tokens is
'Those that are older than the limit or one of lane_ids. Their workers may finish without giving each lane a turn.';
comment on column pgbaton.tenant_usage.lane_ids is
'The lanes of the tenant that the last claim saw. The one that has waited longest for a start is first.';

create table pgbaton.tenant_start (
    started_at timestamptz not null,
    expires_at timestamptz not null,
    total bigint not null,
    lease_token bigint not null,
    jobs integer not null,
    refunded integer not null default 0,
    queue_id integer not null,
    tenant text collate "C" not null,
    constraint tenant_start_pkey primary key (queue_id, tenant, started_at, total)
) with (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
comment on table pgbaton.tenant_start is
'One row for each turn of a tenant with a rate. The starts within a window are the difference of two totals.';
comment on column pgbaton.tenant_start.started_at is 'The time of the claim; never before that of the previous row.';
comment on column pgbaton.tenant_start.expires_at is 'When it leaves the window, and may be deleted.';
comment on column pgbaton.tenant_start.total is 'The sum of jobs, up to and including this row.';
comment on column pgbaton.tenant_start.lease_token is 'The token of the claim.';
comment on column pgbaton.tenant_start.jobs is 'How many jobs it leased.';
comment on column pgbaton.tenant_start.refunded is 'How many of them came back unstarted.';
comment on column pgbaton.tenant_start.queue_id is 'Its queue.';
comment on column pgbaton.tenant_start.tenant is 'Its tenant.';

create index tenant_start_expiry_idx on pgbaton.tenant_start (expires_at);
create index tenant_start_refund_idx on pgbaton.tenant_start (queue_id, tenant, started_at) where refunded > 0;

create type pgbaton.taken_turn as (
    ring_id integer, lane_id integer, jobs bigint, is_locked boolean, is_spent boolean, usage pgbaton.tenant_usage
);
comment on type pgbaton.taken_turn is
'Internal: a turn that a claim served. is_locked: by this claim. is_spent: the lane has no more jobs that may start.
usage: from _read_capacity. Without ring_id it is a joint turn, and lane_id is its first lane.';

-- The predicates end in "is true", so that no index on lane_id can compete with these two.
-- Retention and samples read the history of all tenants of a queue as if it were one lane.
create index job_history_tenants_idx on pgbaton.job_history (queue_id, finished_at, lo)
where (lane_id < 0) is true;
-- Sweeps: the lanes of tenants whose watermark rose since the last one.
create index watermark_tenants_idx on pgbaton.watermark (below_xid) where (lane_id < 0) is true;
-- Retention: whether a ring still has lanes.
create index lane_ring_idx on pgbaton.lane (ring_id) where (ring_id < 0) is true;
