-- The first claimable position of a lane that is at least start and less than below, or null. Reads each table apart,
-- because ordering the view claimable_span sorts all spans of a keyed lane. Must stay inlinable.
create or replace function pgbaton._first_claimable(lane_id integer, start bigint, below bigint)
returns table (first_position bigint)
language sql stable
rows 1
as $$
    select least((
        select s.position from pgbaton.ready_span as s
        where s.lane_id = _first_claimable.lane_id and s.position >= start and s.position < below
        order by s.lane_id, s.position
        limit 1
    ), (
        select s.position from only pgbaton.span as s
        where s.lane_id = _first_claimable.lane_id and s.ready and s.position >= start and s.position < below
        order by s.lane_id, s.position
        limit 1
    ))
    offset 0
$$;
