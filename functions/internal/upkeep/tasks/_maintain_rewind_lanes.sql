-- Finds claimable spans that a long transaction committed behind a lane's watermark, and adds a rewind row that sends
-- claims back to them. Returns the number of such lanes.
-- proven: watermarks below this transaction id were checked before and are trusted.
create or replace function pgbaton._maintain_rewind_lanes(at timestamptz, proven xid8)
returns jsonb
language plpgsql volatile
as $$
declare
    v_event_watermark constant bigint := pgbaton._event_watermark();
    v_last_proven constant xid8 := coalesce(nullif(proven, '0'), pgbaton._proven_xid());
    v_count bigint;
begin
    insert into pgbaton.rewind (lane_id, position)
    select l.id, f.position
    from (
        select n.id from pgbaton.lane as n where pgbaton._is_common_lane(n.id) and n.has_watermark
        union all
        -- Even a full sweep leaves the proven watermarks of tenants to _repair_tenant_watermarks.
        select distinct w.lane_id + 0 from pgbaton.watermark as w
        where pgbaton._is_tenant_lane(w.lane_id) is true and w.below_xid >= v_last_proven
    ) as l
    cross join lateral (
        select w.value as up_to, w.below_xid from pgbaton._newest_watermark('lane', l.id) as w
    ) as d
    cross join lateral (
        select coalesce((select w.value from pgbaton._newest_proven_watermark('lane', l.id, proven) as w), 0)
        offset 0
    ) as p (start)
    cross join lateral pgbaton._first_claimable(l.id, p.start, d.up_to) as f (position)
    where d.below_xid >= proven and f.position is not null and not exists (
        select from pgbaton.rewind as r
        where r.lane_id = l.id and r.id >= v_event_watermark and r.position <= f.position
    );
    get diagnostics v_count = row_count;
    return jsonb_build_object('lanes_rewound', v_count);
end;
$$;
