-- A tenant inherits the limits that it does not name. Stored tenants stay exempt from a default that they left out.
-- locks: tenant_limit
alter table pgbaton.tenant_limit
add column inherits_max_running boolean not null default false,
add column inherits_rate boolean not null default false;

update pgbaton.tenant_limit as l
set
    inherits_max_running = l.max_running is null and not exists (
        select from pgbaton.tenant_limit as d
        where d.queue_id = l.queue_id and d.tenant = '' and d.max_running is not null
    ),
    inherits_rate = l.rate_count is null and not exists (
        select from pgbaton.tenant_limit as d
        where d.queue_id = l.queue_id and d.tenant = '' and d.rate_count is not null
    )
where l.tenant <> '';
