-- Gives turns to the tenants of these lanes that have max_running, once some of their jobs have stopped running.
create or replace function pgbaton._free_tenant_slots(lane_ids integer[])
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._reopen_lanes(array(
        select distinct t.id from pgbaton.lane as l
        cross join lateral pgbaton._tenant_limit(l.queue_id, l.tenant) as m
        cross join lateral pgbaton._tenant_lanes(l.queue_id, l.tenant) as t (id)
        where l.id = any (lane_ids) and l.ring_id is not null and m.max_running is not null
    ));
end;
$$;
