-- The number of leased jobs by _tenant_key, for the tenants that have any; null if none has.
create or replace function pgbaton._running_per_tenant()
returns jsonb
language plpgsql stable
as $$
begin
    return (
        select jsonb_object_agg(t.key, t.jobs)
        from (
            select pgbaton._tenant_key(l.queue_id, l.tenant) as key, sum(s.hi - s.lo + 1) as jobs
            from pgbaton.held_span as s
            cross join lateral (select n.queue_id, n.tenant from pgbaton.lane as n where n.id = s.lane_id offset 0) as l
            where pgbaton._is_tenant_lane(s.lane_id) is true
            group by 1
        ) as t
    );
end;
$$;
