-- Whether one of these lanes of tenants has a claimable job, locked or not, in a new snapshot.
create or replace function pgbaton._has_heads(lane_ids integer[], event_floor bigint)
returns boolean
language plpgsql volatile
as $$
begin
    return exists (
        select from unnest(lane_ids) as l (id)
        cross join lateral pgbaton._tenant_lane_head(l.id, event_floor) as h
        where h.head is not null
    );
end;
$$;
