-- Whether a lane holds jobs that have no tenant, and so take no turns. Must stay inlinable.
create or replace function pgbaton._is_common_lane(lane_id integer)
returns boolean
language sql immutable parallel safe
as $$ select lane_id > 0 $$;
