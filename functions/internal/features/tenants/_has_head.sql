-- Whether a tenant's lane has a claimable job. Unlike a subquery, a call costs nothing where it is not reached.
create or replace function pgbaton._has_head(lane_id integer, event_floor bigint)
returns boolean
language plpgsql stable
as $$
begin
    return (select h.head is not null from pgbaton._tenant_lane_head(lane_id, event_floor) as h);
end;
$$;
