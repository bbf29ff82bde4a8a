-- Records a repair if work lies behind a proven watermark, where no late commit can have put it. Call it before a full
-- sweep, which handles that work.
create or replace function pgbaton._check_proven_watermarks()
returns void
language plpgsql volatile
as $$
declare
    v_proven constant xid8 := pgbaton._proven_xid();
    v_events_from constant bigint := pgbaton._event_watermark(v_proven);
    v_due_from constant timestamptz := pgbaton._proven_time('due', v_proven);
    v_leases_from constant timestamptz := pgbaton._proven_time('lease', v_proven);
begin
    perform pgbaton._record_repair('watermarks that hid jobs', count(*))
    from (
        select where exists (select from pgbaton.baton_release as r where r.id > 0 and r.id < v_events_from)
            or exists (select from pgbaton.rewind as r where r.id < v_events_from)
        union all
        select where exists (
            select from only pgbaton.span as s
            where not s.ready and s.state in ('pending', 'retry', 'unknown_retry') and s.run_at < v_due_from
        )
        union all
        select where exists (select from pgbaton.held_span as s where s.lease_until < v_leases_from)
        union all
        select where pgbaton._first_deferred_turn('-infinity', v_due_from) < v_due_from
        union all
        select from pgbaton._marked_rings() as r
        cross join lateral pgbaton._newest_proven_watermark('turn', r.id, v_proven) as w
        where exists (select from pgbaton.turn as t where t.ring_id = r.id and t.position < w.value offset 0)
            or r.id > 0 and exists (select from pgbaton._joint_turns_between(r.id, 0, w.value, 1))
        union all
        select from pgbaton.lane as l
        cross join lateral pgbaton._newest_proven_watermark('lane', l.id, v_proven) as w
        cross join lateral pgbaton._first_claimable(l.id, 0, w.value) as f (position)
        where pgbaton._is_common_lane(l.id) and l.has_watermark and f.position is not null and not exists (
            select from pgbaton.rewind as r where r.lane_id = l.id and r.position <= f.position offset 0
        )
    ) as hidden;
end;
$$;
