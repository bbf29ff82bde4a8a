-- The hold and free of _allowances for a tenant, for statements that go over many tenants. Always returns one row; free
-- is null if nothing limits the tenant. running: the result of _running_per_tenant. Must stay inlinable.
create or replace function pgbaton._tenant_allowance(queue_id integer, tenant text, running jsonb, at timestamptz)
returns table (hold text, free bigint)
language sql stable
rows 1
as $$
    select
        case
            when f.is_paused then 'tenant pause'
            when f.slots <= 0 then 'tenant concurrency'
            when f.starts <= 0 then 'tenant rate'
        end,
        case when f.is_paused or least(f.slots, f.starts) < 0 then 0 else least(f.slots, f.starts) end
    from (
        select
            exists (
                select from pgbaton.timed_pause as p where p.queue_id = _tenant_allowance.queue_id offset 0
            ) and exists (select from pgbaton._paused_until(queue_id, tenant, at)) as is_paused,
            (m.limits).max_running - coalesce((running -> pgbaton._tenant_key(queue_id, tenant))::bigint, 0) as slots,
            case when (m.limits).rate_count is not null then (m.limits).rate_count - coalesce((
                select s.jobs from pgbaton._tenant_starts_since(
                    queue_id, tenant, at - make_interval(secs => extract(epoch from (m.limits).rate_interval))
                ) as s
            ), 0) end as starts
        from (
            -- Unlike _tenant_limit, this reads the default once in a statement on one queue.
            select coalesce((
                select l from pgbaton.tenant_limit as l
                where l.queue_id = _tenant_allowance.queue_id and l.tenant = _tenant_allowance.tenant
            ), (
                select l from pgbaton.tenant_limit as l where l.queue_id = _tenant_allowance.queue_id and l.tenant = ''
            ))
            offset 0
        ) as m (limits)
        offset 0
    ) as f
$$;
