-- The claimable jobs of a lane from a position on, as one row for each of up to max_spans spans. Leaves out those that
-- the rate of their key holds. Must stay inlinable.
create or replace function pgbaton._startable_spans(
    queue pgbaton.queue, lane_id integer, start bigint, max_spans bigint
)
returns table (jobs bigint)
language sql stable
as $$
    select s.hi - s.lo + 1 from pgbaton.claimable_span as s
    where s.lane_id = _startable_spans.lane_id and s.position >= start and case
        when s.held_key is null or not (queue).is_limited then true
        else (pgbaton._key_rate((queue).id, s.held_key)).until is null
    end
    limit max_spans
$$;
