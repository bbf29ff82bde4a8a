-- Deletes up to 200,000 superseded watermarks. One is superseded by a higher one of its kind and lane, or by an equal
-- one that is proven sooner, once both are a minute old. The highest that is proven as of the oldest open transaction
-- always stays: without it, a sweep would have to read the dead rows below it.
-- Of the lanes of tenants, each call takes the next page.
create or replace function pgbaton._maintain_delete_old_watermarks(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_oldest_xid constant xid8 := pg_snapshot_xmin(pg_current_snapshot());
    v_below constant integer := coalesce(
        (select (p.cursors ->> 'watermarks')::integer from pgbaton.heal_place as p), 0
    );
    v_from constant integer := (  -- null on the last page
        select l.id from pgbaton.lane as l where l.id < v_below
        order by l.id desc
        limit 1 offset pgbaton._row_limit_in_time(5000)
    );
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
            where c.kind = 'lane' and c.lane_id >= coalesce(v_from, -2147483648) and c.lane_id < v_below
        ))
            and o.recorded_at < at - interval '1 minute'
            and exists (
                select from pgbaton.watermark as n
                where n.kind = o.kind and n.lane_id = o.lane_id and n.value >= o.value
                    and (n.value > o.value or n.below_xid < o.below_xid)
                    and n.recorded_at < at - interval '1 minute'
                offset 0
            )
            and (o.below_xid > v_oldest_xid or exists (
                select from pgbaton.watermark as n
                where n.kind = o.kind and n.lane_id = o.lane_id and n.value >= o.value
                    and (n.value > o.value or n.below_xid < o.below_xid)
                    and n.below_xid <= v_oldest_xid
                offset 0
            ))
        limit pgbaton._row_limit_in_time(200000)
        for update skip locked
    ));
    perform pgbaton._save_repair_cursor('watermarks', to_jsonb(v_from));
    return jsonb '{}';
end;
$$;
