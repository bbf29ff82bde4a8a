-- The claimable jobs of a lane from a position on, as one row for each span. Leaves out those that the rate of their
-- key holds, if the queue has one. Must stay inlinable.
create or replace function pgbaton._startable_span_sizes(lane_id integer, start bigint, has_key_rate boolean)
returns table (jobs integer)
language sql stable
as $$
    select (s.hi - s.lo + 1)::integer from pgbaton.claimable_span as s
    where s.lane_id = _startable_span_sizes.lane_id and s.position >= start
        and (not has_key_rate or s.held_key is null or (pgbaton._key_rate(s.queue_id, s.held_key)).until is null)
    offset 0
$$;
