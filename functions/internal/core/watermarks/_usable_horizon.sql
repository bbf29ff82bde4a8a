-- The highest horizon of a kind (horizon or release_horizon) to which a watermark may rise, if there is one.
-- A horizon is proven once oldest_xid has reached its below_xid: every transaction that could still commit a row behind
-- it has ended. An unrelated long transaction would delay that indefinitely, so after five seconds the horizon is used
-- unproven, and _sweep finds the rows that commit behind it. Must stay inlinable, so pass no volatile argument.
create or replace function pgbaton._usable_horizon(kind text, oldest_xid xid8, at timestamptz)
returns setof pgbaton.watermark
language sql stable
as $$
    select w.* from pgbaton.watermark as w
    where w.kind = _usable_horizon.kind and w.lane_id = 0
        and (w.below_xid <= oldest_xid or w.recorded_at < at - interval '5 seconds')
    order by w.kind desc, w.lane_id desc, w.value desc
    limit 1
$$;
