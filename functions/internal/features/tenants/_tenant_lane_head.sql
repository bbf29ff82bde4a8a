-- What _scan_starts and _lane_heads return, for one lane of a tenant. unsettled_from: the result of _event_floor. Must
-- stay inlinable.
create or replace function pgbaton._tenant_lane_head(lane_id integer, unsettled_from bigint)
returns table (watermark bigint, start bigint, head bigint)
language sql stable
rows 1
as $$
    select
        b.watermark, b.start,
        -- Not through claimable_span: ordering that view sorts all claimable spans of a keyed lane.
        coalesce((
            select s.position from pgbaton.ready_span as s
            where s.lane_id = _tenant_lane_head.lane_id and s.position >= b.start
            order by s.lane_id, s.position
            limit 1
        ), (
            select s.position from only pgbaton.span as s
            where s.lane_id = _tenant_lane_head.lane_id and s.ready and s.position >= b.start
            order by s.lane_id, s.position
            limit 1
        ))
    from (
        select w.watermark, least(w.watermark, (
            select r.position from pgbaton.rewind as r
            where unsettled_from is not null and r.lane_id = _tenant_lane_head.lane_id and r.id >= unsettled_from
            order by r.position
            limit 1
        )) as start
        from (
            select coalesce((select n.value from pgbaton._newest_watermark('lane', lane_id) as n), 0) as watermark
            offset 0
        ) as w
        offset 0
    ) as b
    offset 0
$$;
