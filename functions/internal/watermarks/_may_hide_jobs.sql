-- Whether a long transaction may have committed jobs of these queues behind a watermark since the last sweep, so that
-- only the next sweep finds them.
create or replace function pgbaton._may_hide_jobs(queue_ids integer[])
returns boolean
language plpgsql stable
as $$
declare
    v_proven constant xid8 := pgbaton._proven_xid();
    v_due_from timestamptz;
    v_due_until timestamptz;
begin
    -- These kinds rise rarely, so one that is unproven is reason enough.
    if exists (select from pgbaton._newest_watermark('released', 0) as w where w.below_xid >= v_proven) or exists (
        select from pgbaton.watermark as w where pgbaton._is_tenant_lane(w.lane_id) is true and w.below_xid >= v_proven
    ) or exists (
        select from pgbaton.lane as l
        cross join lateral pgbaton._newest_watermark('lane', l.id) as w
        where l.queue_id = any (queue_ids) and l.tenant = '' and l.has_watermark and w.below_xid >= v_proven
    ) then
        return true;
    end if;
    -- The watermark of due jobs rises all the time, so look behind it. That would read ever more dead rows while a
    -- transaction stays open, so after a minute assume the worst.
    select pgbaton._proven_time('due', v_proven), b.due_from into v_due_from, v_due_until
    from pgbaton._scan_bounds() as b;
    return coalesce((
        select w.below_xid > pg_snapshot_xmin(pg_current_snapshot()) from pgbaton.watermark as w
        where w.kind = 'due' and w.lane_id = 0 and w.value < pgbaton._micros(v_due_until - interval '1 minute')
        order by w.kind desc, w.lane_id desc, w.value desc
        limit 1
    ), false) or exists (
        select from only pgbaton.span as s
        where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
            and s.run_at >= v_due_from and s.run_at < v_due_until and s.queue_id = any (queue_ids)
    ) or pgbaton._has_timed_pauses_or_tenant_limits()
        and pgbaton._first_deferred_turn(v_due_from, v_due_until) is not null;
end;
$$;
