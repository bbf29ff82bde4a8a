-- The first claimable position of a lane from its proven watermark up to below, or null. Must stay inlinable.
-- proven: the argument of _newest_proven_watermark.
create or replace function pgbaton._first_hidden(lane_id integer, below bigint, proven xid8)
returns table (first_position bigint)
language sql stable
rows 1
as $$
    select f.first_position from (
        -- A subquery as an argument would keep _first_claimable from being inlined.
        select coalesce((select w.value from pgbaton._newest_proven_watermark('lane', lane_id, proven) as w), 0)
        offset 0
    ) as p (start)
    cross join lateral pgbaton._first_claimable(lane_id, p.start, below) as f
$$;
