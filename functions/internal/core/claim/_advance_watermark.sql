-- Raises the watermark of a lane to its first claimable position at or after start, but not beyond the usable horizon:
-- above that, an open enqueue could still commit a job. Writes a watermark only for a rise of at least step.
-- start is where the caller's scan began, which is below the watermark after a rewind. The rewinds that the scan has
-- passed are deleted; if claimable jobs remain below the watermark, one rewind remains at or before the first of them.
-- is_plain: the lane belongs to a standard queue. Never waits for a lock.
create or replace function pgbaton._advance_watermark(lane_id integer, is_plain boolean, start bigint, step bigint)
returns void
language plpgsql volatile
as $$
declare
    v_event_watermark constant bigint := pgbaton._event_watermark();
    v_now constant timestamptz := pgbaton._now();
    v_horizon pgbaton.watermark;
    v_bound record;
begin
    select w.* into v_horizon
    from pgbaton._usable_horizon('horizon', pg_snapshot_xmin(pg_current_snapshot()), v_now) as w;
    if not found or v_horizon.value < start + step then
        return;
    end if;

    -- The first span is read without skip locked. An uncommitted claim may roll back, so its jobs must not be passed.
    -- Spans and rewinds are read in one snapshot. With two, a released job and its rewind could commit in between, and
    -- the rewind would be deleted although its job was not seen.
    with bound as materialized (
        select
            least(case
                when is_plain then (
                    select s.position from pgbaton.ready_span as s
                    where s.lane_id = _advance_watermark.lane_id and s.position >= start
                    order by s.lane_id, s.position
                    limit 1
                )
                else (
                    select s.position from only pgbaton.span as s
                    where s.lane_id = _advance_watermark.lane_id and s.ready and s.position >= start
                    order by s.lane_id, s.position
                    limit 1
                )
            end, v_horizon.value) as value,
            coalesce((
                select w.value from pgbaton._newest_watermark('lane', _advance_watermark.lane_id) as w
            ), 0) as watermark
    ), deleted as (
        delete from pgbaton.rewind as r
        where r.ctid = any (array(
            select w.ctid from pgbaton.rewind as w
            where w.lane_id = _advance_watermark.lane_id and w.id >= v_event_watermark and w.position >= start
                and w.position < (
                    select b.value from bound as b
                    where b.value >= b.watermark or b.value >= start + step
                )
            for update skip locked
        ))
        returning r.position
    ), moved as (
        -- Jobs remain below the watermark, so the next scan must resume at the first of them.
        insert into pgbaton.rewind (lane_id, position)
        select _advance_watermark.lane_id, b.value from bound as b
        where b.value < b.watermark and exists (select from deleted)
    )
    select b.* into v_bound from bound as b;

    if v_bound.value >= v_bound.watermark + step then
        -- The flag is set once for each lane. If the row is locked, leave that to the other transaction.
        update pgbaton.lane as l set has_watermark = true
        where l.ctid = any (array(
            select n.ctid from pgbaton.lane as n
            where n.id = _advance_watermark.lane_id and not n.has_watermark
            for no key update skip locked  -- which producers that rely on the lane do not prevent
        ));
        -- At least this transaction's id, so that only a sweep that sees the watermark can prove it. A proven horizon
        -- is not enough: start may already hide a job.
        insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)
        values (
            'lane', _advance_watermark.lane_id, v_bound.value, greatest(v_horizon.below_xid, pg_current_xact_id()),
            pgbaton._now()
        );
    end if;
end;
$$;
