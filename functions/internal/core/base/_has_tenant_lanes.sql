-- Whether _is_tenant_lane is true of any of these lanes. Must stay inlinable.
create or replace function pgbaton._has_tenant_lanes(lane_ids integer[])
returns boolean
language sql immutable parallel safe
as $$ select 0 > any (lane_ids) $$;
