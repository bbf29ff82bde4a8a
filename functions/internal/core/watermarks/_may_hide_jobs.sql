-- Whether a long transaction may have committed jobs of these queues behind a watermark since the last sweep, so that
-- only the next sweep finds them.
create or replace function pgbaton._may_hide_jobs(queue_ids integer[])
returns boolean
language plpgsql stable
as $$
declare
    v_proven constant xid8 := pgbaton._proven_xid();
    v_oldest constant xid8 := nullif(pg_snapshot_xmin(pg_current_snapshot()), pg_current_xact_id_if_assigned());
    v_due_from timestamptz;
    v_events_from bigint;
    v_newest record;
begin
    select b.due_from, b.released_from into v_newest from pgbaton._scan_bounds() as b;
    -- Looking behind the watermarks would read ever more dead rows once a transaction has been open for a minute.
    if (
        select w.below_xid > v_oldest from pgbaton.watermark as w
        where w.kind = 'due' and w.lane_id = 0 and w.value < pgbaton._micros(v_newest.due_from - interval '1 minute')
        order by w.kind desc, w.lane_id desc, w.value desc
        limit 1
    ) then
        return true;
    end if;
    v_due_from := pgbaton._proven_time('due', v_proven);
    v_events_from := pgbaton._event_watermark(v_proven);
    return exists (
        select from only pgbaton.span as s
        where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
            and s.run_at >= v_due_from and s.run_at < v_newest.due_from and s.queue_id = any (queue_ids)
    ) or exists (
        select from pgbaton.lane as l
        cross join lateral pgbaton._newest_watermark('lane', l.id) as w
        where l.queue_id = any (queue_ids) and l.tenant = '' and l.has_watermark and w.below_xid >= v_proven
            and (select h.first_position from pgbaton._first_hidden(l.id, w.value, v_proven) as h) is not null
    ) or exists (
        select from pgbaton.baton_release as r where r.id >= v_events_from and r.id < v_newest.released_from
    ) or exists (
        select from pgbaton.rewind as r where r.id >= v_events_from and r.id < v_newest.released_from
    ) or pgbaton._has_hidden_turns(queue_ids, v_proven) or pgbaton._has_timed_pauses_or_tenant_limits()
        and pgbaton._first_deferred_turn(v_due_from, v_newest.due_from) is not null;
end;
$$;
