-- One turn for several lanes of a tenant. Claims join the turns that exist.
create table pgbaton.joint_turn (
    position bigint not null,
    queue_id integer not null,
    priority integer not null,
    tenant text collate "C" not null,
    lane_ids integer[] not null,
    ring_ids integer[] not null,
    constraint joint_turn_pkey primary key (queue_id, priority, position)
) with (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
create index joint_turn_tenant_idx on pgbaton.joint_turn (tenant, queue_id, position);
