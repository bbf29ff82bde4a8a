-- Tenants: turns, timed pauses and limits.
-- locks: queue, lane, watermark, job_history_default
-- apply: concurrently
create index if not exists job_history_tenants_idx on pgbaton.job_history_default (queue_id, finished_at, lo)
where (lane_id < 0) is true;

-- apply: always
alter table pgbaton.queue add column has_tenants boolean not null default false;
alter table pgbaton.lane add column tenant text collate "C" not null default '', add column ring_id integer;
drop index pgbaton.lane_labels_idx;
create index lane_labels_idx on pgbaton.lane (queue_id, tenant, priority, job_type, tags, abs(id));

create table pgbaton.turn (
    position bigint not null,
    ring_id integer not null,
    lane_id integer not null,
    added_by xid8,
    constraint turn_pkey primary key (lane_id, position)
) with (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
create index turn_ring_idx on pgbaton.turn (ring_id, position);
create unique index turn_private_idx on pgbaton.turn (added_by, lane_id) where added_by is not null;

create table pgbaton.deferred_turn (
    due_at timestamptz not null,
    queue_id integer not null,
    lane_id integer not null
) with (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
create index deferred_turn_due_idx on pgbaton.deferred_turn (due_at) where (lane_id < 0) is true;
create index deferred_turn_lane_idx on pgbaton.deferred_turn (queue_id, lane_id, due_at);
alter table pgbaton.deferred_turn replica identity full;

create sequence pgbaton.hold_seq as bigint;

create table pgbaton.timed_pause (
    paused_at timestamptz not null,
    ends_at timestamptz not null,
    queue_id integer not null,
    tenant text collate "C" not null
);
create index timed_pause_tenant_idx on pgbaton.timed_pause (queue_id, tenant, ends_at);
create index timed_pause_end_idx on pgbaton.timed_pause (ends_at) where paused_at < ends_at;
alter table pgbaton.timed_pause replica identity full;

create table pgbaton.tenant_limit (
    queue_id integer not null,
    max_running integer,
    rate_count integer,
    rate_interval interval,
    tenant text collate "C" not null,
    constraint tenant_limit_pkey primary key (queue_id, tenant)
);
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
create index tenant_start_expiry_idx on pgbaton.tenant_start (expires_at);
create index tenant_start_refund_idx on pgbaton.tenant_start (queue_id, tenant, started_at) where refunded > 0;

create type pgbaton.taken_turn as (
    ring_id integer, lane_id integer, jobs bigint, is_locked boolean, is_spent boolean, usage pgbaton.tenant_usage
);
create index watermark_tenants_idx on pgbaton.watermark (below_xid) where (lane_id < 0) is true;
create index lane_ring_idx on pgbaton.lane (ring_id) where (ring_id < 0) is true;
