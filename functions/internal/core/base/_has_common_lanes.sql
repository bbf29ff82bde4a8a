-- Whether _is_common_lane is true of any of these lanes. Must stay inlinable.
create or replace function pgbaton._has_common_lanes(lane_ids integer[])
returns boolean
language sql immutable parallel safe
as $$ select 0 < any (lane_ids) $$;
