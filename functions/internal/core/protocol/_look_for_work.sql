-- What a worker must do before it may sleep: runs the maintenance of a claim, settles its registration if it can, and
-- then reads its lanes once. queues: from _claimable_queues.
-- checks_early: a new registration is checked again at once, if some of the queues keep keys in order.
-- sleeper, has_silent_job and has_dry_key: for _register_wait. ids, lanes and has_joint_turns: from _ready_lanes.
-- wait and is_busy: from _poll_delay, for when those queues have nothing left.
--
-- A producer that checked for sleepers before the registration committed may commit its jobs after the worker checked
-- for jobs. Neither would see the other, so the wait is at most _recheck_time until the registration is settled:
-- 1. The first call stores the row.
-- 2. The next call finds the row committed and stores its own transaction id as seen_from.
-- 3. That call or a later one sets is_settled, once no older transaction can make jobs claimable (_is_seen_by_all).
create or replace function pgbaton._look_for_work(
    worker_id text, queues pgbaton.queue_set, filter pgbaton.worker_filter, at timestamptz, max_wait interval,
    checks_early boolean default false,
    out sleeper pgbaton.sleeper, out ids integer[], out lanes pgbaton.lanes, out has_joint_turns boolean,
    out wait interval, out is_busy boolean, out has_silent_job boolean, out has_dry_key boolean
)
language plpgsql volatile
as $$
declare
    v_names constant text[] := case
        when filter.queue_names is not null then filter.queue_names || filter.unavailable
    end;
    v_has_events constant boolean := pgbaton._event_floor() is not null;
    -- _poll_delay finds what is overdue in these queues, so the rest of maintenance is needed only once a second.
    v_runs_maintenance boolean := not pgbaton._maintained_recently(at)
        and (v_has_events or not pgbaton._maintained_within(at, 1000000));
    v_is_registered boolean;
    v_was_settled boolean;
    v_may_miss_jobs boolean;
    v_has_older_snapshots boolean;
    v_found integer;
    v_missed record;
    v_work record;
    v_poll record;
begin
    sleeper := pgbaton._own_sleeper(
        worker_id,
        case
            when cardinality(queues.ids) = cardinality(v_names) then queues.ids else pgbaton._listened_queues(v_names)
        end,
        filter
    );
    -- The row counts once an earlier transaction has committed it and it is safe from the floor. A concurrent
    -- _compact_sleepers may not have seen the row, but it keeps the floor 64 ids below the newest. A row that committed
    -- later than that could end up below the floor, where no producer reads, so registration starts again.
    v_is_registered := sleeper.id is not null
        and sleeper.registered_by is distinct from pg_current_xact_id_if_assigned()
        and (sleeper.seen_from is not null or sleeper.id > pg_sequence_last_value('pgbaton.sleeper_id_seq') - 64);
    v_was_settled := sleeper.is_settled;
    if not v_was_settled and not queues.ids <@ coalesce(queues.plain_ids, '{}') then
        v_missed := pgbaton._missed_commits(queues.ids, at, checks_early and sleeper.id is null);
        has_silent_job := v_missed.has_silent_job;
        has_dry_key := v_missed.has_dry_key;
    end if;
    loop
        if v_runs_maintenance then
            perform pgbaton._claim_maintenance(at);
        elsif v_has_events then
            perform pgbaton._process_events();
        end if;
        -- Check this before the jobs. In the other order a producer could commit between the two checks, and its jobs
        -- would go unnoticed.
        if v_is_registered and not sleeper.is_settled then
            sleeper.seen_from := coalesce(sleeper.seen_from, pg_current_xact_id());
            sleeper.is_settled := pgbaton._is_seen_by_all(sleeper.seen_from);
            -- A transaction that created or dropped one of its queues may have ended since their names were resolved.
            if sleeper.is_settled and v_names is not null then
                if sleeper.queue_ids[1] < 0 then
                    sleeper.is_settled := pgbaton._listened_queues(v_names) = sleeper.queue_ids;
                else
                    perform from pgbaton.queue as q where q.id = any (sleeper.queue_ids);
                    get diagnostics v_found = row_count;
                    sleeper.is_settled := v_found = cardinality(sleeper.queue_ids);
                end if;
            end if;
        end if;
        if sleeper.is_settled then
            v_may_miss_jobs := pgbaton._has_open_delays()
                or sleeper.filter_id is not null and pgbaton._has_snapshot_producers(at);
            v_has_older_snapshots := (pgbaton._has_snapshot_producers(at) or sleeper.queue_ids[1] < 0) is true
                and pgbaton._has_older_snapshots(sleeper.registered_by);
        end if;
        v_work := pgbaton._ready_lanes(queues.ids, queues.plain_ids, filter);
        v_poll := pgbaton._poll_delay(
            worker_id, queues, filter, at, max_wait, are_empty => true, queue_lease => queues.lease
        );
        exit when v_runs_maintenance or not v_poll.is_overdue;
        v_runs_maintenance := true;
    end loop;
    if not v_is_registered then
        sleeper.registered_by := pg_current_xact_id();
    elsif v_was_settled and v_work.ids is not null and pgbaton._has_dependencies_or_limits() then
        -- An open transaction that freed a slot before these jobs arrived has notified nobody, so settle again.
        sleeper.seen_from := pg_current_xact_id();
        sleeper.is_settled := pgbaton._is_seen_by_all(sleeper.seen_from);
    end if;
    ids := v_work.ids;
    has_joint_turns := v_work.has_joint_turns;
    lanes := v_work.lanes;
    wait := v_poll.wait;
    is_busy := v_poll.is_busy;
    if sleeper.is_settled then
        wait := pgbaton._wait_for_sweep(queues.ids, at, wait, v_may_miss_jobs);
        if v_has_older_snapshots then  -- backs off, since that may be a request or a dump
            wait := least(wait, greatest((at - sleeper.asleep_at) / 5, pgbaton._recheck_time()));
        end if;
    end if;
    -- A wide fan-out or a cascade takes several calls, and may end in any queue. Nobody else may be free to go on.
    if pgbaton._event_floor() is not null and pgbaton._unsettled_parents(pgbaton._event_floor()) <> '{}' then
        wait := least(wait, pgbaton._recheck_time());
        is_busy := true;
    end if;
end;
$$;
