-- Repairs the times that were computed from a clock which has since been set back, as the sweep recorded.
-- Leases, retries, heartbeats, sleepers and schedules are treated as if they had been written now. Times that a caller
-- chose (run_at) stay, as do those that only keep data longer. Returns the schedules that failed under "failed".
create or replace function pgbaton._maintain_repair_clock(at timestamptz)
returns jsonb
language plpgsql volatile
as $$
declare
    v_limit constant timestamptz := at + interval '1 minute';
    v_max_rows constant integer := pgbaton._row_limit_in_time(10000);
    v_deadline constant timestamptz := pgbaton._deadline(null);
    v_count bigint;
    v_after text;
    v_place text;
    v_ahead interval;
    v_is_first boolean;
    v_failed jsonb := jsonb '{}';
    v_name text;
    v_error jsonb;
begin
    -- The repair is repeated for ten minutes, because it skips locked rows. lane_id is 0 until the first repair.
    select pgbaton._from_micros(w.value) - w.recorded_at, w.lane_id = 0 into v_ahead, v_is_first
    from pgbaton.watermark as w
    where w.kind = 'clock' and w.recorded_at > at - interval '10 minutes'
    order by w.recorded_at desc
    limit 1;
    if not found then
        return jsonb '{}';
    end if;
    update pgbaton.watermark as w set lane_id = 1 where w.kind = 'clock' and w.lane_id = 0;

    perform pgbaton._repair_leases(at, case when v_is_first then v_ahead end);
    -- A retry keeps the length of its delay.
    update only pgbaton.span as s
    set run_at = at + (s.run_at - s.changed_at), changed_at = at
    where s.lo = any (array(
        select r.lo from only pgbaton.span as r
        where r.state in ('retry', 'unknown_retry') and not r.ready and r.run_at > at and r.changed_at > v_limit
        order by r.lo
        limit v_max_rows
        for update skip locked
    ));
    get diagnostics v_count = row_count;
    perform pgbaton._note_work_left(v_count = v_max_rows);
    perform pgbaton._repair_future_pauses_and_starts(null);
    update pgbaton.worker as w
    set heartbeat_at = at, started_at = least(w.started_at, at)
    where w.heartbeat_at > v_limit;
    update pgbaton.sleeper as s
    set asleep_at = at, asleep_until = at + (s.asleep_until - s.asleep_at)
    where s.id = any (array(select o.id from pgbaton.sleeper as o where o.asleep_at > v_limit for update skip locked));
    -- Otherwise the count of finished jobs would not be refreshed until the clock has caught up.
    update pgbaton.counted_day as d set counted_at = at, next_at = at, settled_until = least(d.settled_until, at)
    where d.day = '-infinity' and d.counted_at > v_limit;
    -- As in cron, schedules do not repeat their runs after a change of three hours or less.
    if v_ahead > '3 hours' then
        v_after := case when not v_is_first then pgbaton._repair_cursor('clock') #>> '{}' end;
        for v_name in
            select s.name from pgbaton.schedule as s
            where s.next_run_at > at and (v_after is null or s.name > v_after)
            order by s.name
            for update skip locked
        loop
            v_error := pgbaton._try_task('repair_schedule_times', at, v_name) #> '{failed, repair_schedule_times}';
            if v_error is not null then
                v_failed := v_failed || jsonb_build_object(
                    pgbaton._name_of_row('repair_schedule_times', v_name), v_error
                );
            end if;
            v_place := case when pgbaton._is_past(v_deadline) then v_name end;
            exit when v_place is not null;
        end loop;
        -- A pass that took several calls is not repeated, or the repair would never end.
        perform pgbaton._save_repair_cursor(
            'clock', to_jsonb(coalesce(v_place, case when v_after is not null then coalesce(v_name, v_after) end))
        );
        perform pgbaton._note_work_left(v_place is not null);
    end if;
    -- The ten minutes start again while rows are left.
    if current_setting('pgbaton.work_left', true) = 'on' then
        update pgbaton.watermark as w set value = pgbaton._micros(at + v_ahead), recorded_at = at
        where w.kind = 'clock';
    end if;
    return jsonb_build_object('failed', v_failed);
end;
$$;
