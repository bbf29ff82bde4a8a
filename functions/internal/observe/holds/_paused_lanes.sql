-- All lanes under a timed pause of their queue or tenant: those for which _lane_paused_until is not null.
create or replace function pgbaton._paused_lanes(at timestamptz)
returns integer[]
language plpgsql stable
as $$
begin
    if not pgbaton._has_timed_pauses_or_tenant_limits() then
        return '{}';
    end if;
    return array(
        with paused as (
            select p.queue_id, p.tenant from pgbaton.timed_pause as p
            cross join lateral pgbaton._paused_until(p.queue_id, p.tenant, at)
            where p.ends_at > at
        )
        select l.id from paused as p inner join pgbaton.lane as l using (queue_id, tenant)
        union
        select l.id from paused as p inner join pgbaton.lane as l using (queue_id) where p.tenant = ''
    );
end;
$$;
