-- The highest watermark of a kind and lane whose below_xid is less than proven, if there is one. A sweep passes the
-- xmin of the previous sweep: that sweep has already found every row that committed behind this watermark.
-- Must stay inlinable.
create or replace function pgbaton._newest_proven_watermark(kind text, lane_id integer, proven xid8)
returns setof pgbaton.watermark
language sql stable
as $$
    select w.* from pgbaton.watermark as w
    where w.kind = _newest_proven_watermark.kind and w.lane_id = _newest_proven_watermark.lane_id
        and w.below_xid < proven
    order by w.kind desc, w.lane_id desc, w.value desc
    limit 1
$$;
