-- Whether a lane belongs to a tenant, or is a ring of such lanes. Must stay inlinable.
create or replace function pgbaton._is_tenant_lane(lane_id integer)
returns boolean
language sql immutable parallel safe
as $$ select lane_id < 0 $$;
