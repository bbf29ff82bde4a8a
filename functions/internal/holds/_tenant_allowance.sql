-- The hold and free of _allowances for a tenant, at a tenth of the cost, for statements that go over many tenants.
-- Always returns one row; free is null if nothing limits the tenant. running: the result of _running_by_tenant. Must
-- stay inlinable.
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
            exists (select from pgbaton._paused_until(k.queue_id, k.tenant, at)) as is_paused,
            m.max_running - coalesce((running -> pgbaton._tenant_key(k.queue_id, k.tenant))::bigint, 0) as slots,
            case when m.rate_count is not null then m.rate_count - coalesce((
                select s.jobs from pgbaton._tenant_starts_since(
                    k.queue_id, k.tenant, at - make_interval(secs => extract(epoch from m.rate_interval))
                ) as s
            ), 0) end as starts
        from (select _tenant_allowance.queue_id, _tenant_allowance.tenant) as k
        left join lateral pgbaton._tenant_limit(k.queue_id, k.tenant) as m on true
        offset 0
    ) as f
$$;
