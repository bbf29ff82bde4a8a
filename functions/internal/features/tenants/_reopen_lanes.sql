-- _add_turns for lanes whose tenants may go on. The oldest job goes first, so that a tenant's lanes share its limit.
create or replace function pgbaton._reopen_lanes(lane_ids integer[])
returns void
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
begin
    if cardinality(lane_ids) > 1 then
        lane_ids := array(
            select l.id from unnest(lane_ids) as l (id)
            cross join lateral pgbaton._tenant_lane_head(l.id, v_event_floor) as h
            order by h.head
        );
    end if;
    if lane_ids <> '{}' then
        perform pgbaton._add_turns(lane_ids);
    end if;
end;
$$;
