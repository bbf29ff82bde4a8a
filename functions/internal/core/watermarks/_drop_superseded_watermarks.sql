-- Deletes up to 200,000 superseded watermarks. One is superseded by a higher one of its kind and lane, or by an equal
-- one that is proven sooner, once both are a minute old. The highest that is proven as of oldest_xid always stays:
-- without it, a sweep would have to read the dead rows below it.
-- Of the lanes of tenants it reads only those whose ids are at least from_lane and less than below_lane.
create or replace function pgbaton._drop_superseded_watermarks(
    at timestamptz, oldest_xid xid8, from_lane integer, below_lane integer
)
returns void
language plpgsql volatile
as $$
begin
    delete from pgbaton.watermark as w
    where w.ctid = any (array(
        select o.ctid from pgbaton.watermark as o
        where o.ctid = any (array(
            select c.ctid from pgbaton.watermark as c where c.kind < 'lane'
            union all
            select c.ctid from pgbaton.watermark as c where c.kind > 'lane'
            union all
            select c.ctid from pgbaton.watermark as c where c.kind = 'lane' and c.lane_id >= 0
            union all
            select c.ctid from pgbaton.watermark as c
            where c.kind = 'lane' and c.lane_id >= from_lane and c.lane_id < below_lane
        ))
            and o.recorded_at < at - interval '1 minute'
            and exists (
                select from pgbaton.watermark as n
                where n.kind = o.kind and n.lane_id = o.lane_id and n.value >= o.value
                    and (n.value > o.value or n.below_xid < o.below_xid)
                    and n.recorded_at < at - interval '1 minute'
                offset 0
            )
            and (o.below_xid > oldest_xid or exists (
                select from pgbaton.watermark as n
                where n.kind = o.kind and n.lane_id = o.lane_id and n.value >= o.value
                    and (n.value > o.value or n.below_xid < o.below_xid)
                    and n.below_xid <= oldest_xid
                offset 0
            ))
        limit pgbaton._row_limit_in_time(200000)
        for update skip locked
    ));
end;
$$;
