-- When the timed pause of a tenant (empty: of the whole queue) ends; no row if there is none at the given time. Must
-- stay inlinable, so pass no volatile argument.
create or replace function pgbaton._paused_until(queue_id integer, tenant text, at timestamptz)
returns table (ends_at timestamptz)
language sql stable
as $$
    select p.ends_at from pgbaton.timed_pause as p
    where p.queue_id = _paused_until.queue_id and p.tenant = _paused_until.tenant and p.ends_at > at
        -- A pause never waits, so it may have committed after tenants were turned off.
        and (_paused_until.tenant = '' or (select q.has_tenants from pgbaton.queue as q where q.id = p.queue_id))
    order by p.queue_id desc, p.tenant desc, p.ends_at desc
    limit 1
$$;
