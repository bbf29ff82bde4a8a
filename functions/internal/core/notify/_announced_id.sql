-- The number by which a payload names a lane. Workers parse only digits, so the negative ids of tenants are moved to
-- the upper half of the range; null for one that does not fit. _claim_announced moves them back. Must stay inlinable.
create or replace function pgbaton._announced_id(lane_id integer)
returns integer
language sql immutable
as $$
    select case when lane_id > 0 then lane_id when lane_id > -1073741823 then lane_id + 2147483647 end
$$;
