-- One row gives a queue with its settings, modes and limits.
alter type pgbaton.queue_info
add attribute has_tenants boolean,
add attribute paused_until timestamptz,
add attribute tenant_max_running integer,
add attribute tenant_rate_count integer,
add attribute tenant_rate_interval interval,
add attribute max_running integer,
add attribute running bigint,
add attribute key_limit integer,
add attribute rate_count integer,
add attribute rate_interval interval,
add attribute rate_burst integer,
add attribute next_start_at timestamptz,
add attribute key_rate_count integer,
add attribute key_rate_interval interval,
add attribute key_rate_burst integer,
add attribute has_rate_limit boolean;
drop function if exists pgbaton.list_queue_limits, pgbaton.get_tenant_mode, pgbaton.has_rate_limit;
drop function if exists pgbaton.requires_key;
drop type if exists pgbaton.queue_limits;
