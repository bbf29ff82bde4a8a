-- Treats the timed pauses and the starts of tenants that lie after beyond as if they had been written at the given
-- time, after the clock was set back. Skips locked rows.
create or replace function pgbaton._repair_holds(at timestamptz, beyond timestamptz)
returns void
language plpgsql volatile
as $$
begin
    update pgbaton.timed_pause as p set paused_at = at, ends_at = pgbaton._add_interval(at, p.ends_at - p.paused_at)
    where p.ctid = any (array(
        select o.ctid from pgbaton.timed_pause as o where o.paused_at > beyond for update skip locked
    ));
    -- All of a tenant's later starts move, so that they stay in the order of their totals.
    update pgbaton.tenant_start as s
    set started_at = at, expires_at = pgbaton._add_interval(at, s.expires_at - s.started_at)
    where s.ctid = any (array(
        select o.ctid from pgbaton.tenant_start as o
        cross join lateral pgbaton._last_tenant_start(o.queue_id, o.tenant) as l
        where o.expires_at > at and o.started_at > at and l.started_at > beyond
        for update of o skip locked
    ));
    perform pgbaton._make_turns_due(beyond, 'infinity', null);
end;
$$;
