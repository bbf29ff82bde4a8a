-- The starts of a tenant after the given time that were not refunded, and when the first of them leaves the window of
-- its rate; no row if there was no start. Must stay inlinable.
create or replace function pgbaton._tenant_starts_since(queue_id integer, tenant text, since timestamptz)
returns table (expires_at timestamptz, jobs bigint)
language sql stable
as $$
    select f.expires_at, l.total - f.total + f.jobs - (
        select coalesce(sum(s.refunded), 0) from pgbaton.tenant_start as s
        where s.queue_id = f.queue_id and s.tenant = f.tenant and s.started_at >= f.started_at and s.refunded > 0
    )
    from (
        select s.* from pgbaton.tenant_start as s
        where s.queue_id = _tenant_starts_since.queue_id and s.tenant = _tenant_starts_since.tenant
            and s.started_at > since
        order by s.queue_id, s.tenant, s.started_at, s.total
        limit 1
    ) as f
    cross join lateral pgbaton._last_tenant_start(f.queue_id, f.tenant) as l
$$;
