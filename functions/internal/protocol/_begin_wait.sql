-- Registers an idle worker for notifications, and returns its channel and how long it may sleep.
-- A producer that checked for sleepers before the registration committed may commit its jobs after the worker checked
-- for jobs. Neither would see the other, so the wait stays at 0.2 seconds until the registration is settled:
-- 1. The first call stores the row.
-- 2. The next call finds the row committed and stores its own transaction id as seen_from.
-- 3. That call or a later one sets is_settled, once no older transaction can make jobs claimable (_is_seen_by_all).
create or replace function pgbaton._begin_wait(
    worker_id text, queues text[], job_types text[], types_by_queue jsonb, tags text[], max_wait interval,
    take_turns boolean default false, out channel text, out wait interval
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queues constant record := pgbaton._claimable_queues(queues);
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_runs_maintenance boolean := not pgbaton._maintained_recently(v_now);
    v_is_registered boolean;
    v_sleeper pgbaton.sleeper;
    v_poll record;
    v_yielded integer[];
begin
    if (octet_length(worker_id) between 1 and 255 and job_types is null
        and max_wait > '0' and max_wait <= '1 day') is not true
    then
        perform pgbaton._check_claim(worker_id, job_types, 1, max_wait);
    end if;
    v_sleeper := pgbaton._sleeper_of(
        v_floor, worker_id, pgbaton._listened_queues(queues), job_types, tags, types_by_queue
    );
    v_sleeper.takes_turns := take_turns;
    -- The row counts once an earlier transaction has committed it and it is safe from the floor. A concurrent
    -- _compact_sleepers may not have seen the row, but it keeps the floor 64 ids below the newest. A row that committed
    -- later than that could end up below the floor, where no producer reads, so registration starts again.
    v_is_registered := v_sleeper.id is not null
        and v_sleeper.registered_by is distinct from pg_current_xact_id_if_assigned()
        and (v_sleeper.seen_from is not null or v_sleeper.id > pg_sequence_last_value('pgbaton.sleeper_id_seq') - 64);
    channel := v_sleeper.channel;
    loop
        -- The same maintenance as in a claim.
        if v_runs_maintenance then
            perform pgbaton._claim_maintenance(v_now);
        elsif pgbaton._event_floor() is not null then
            perform pgbaton._process_events();
        end if;
        -- Check this before the jobs. In the other order a producer could commit between the two checks, and its jobs
        -- would go unnoticed.
        if v_is_registered and not v_sleeper.is_settled then
            v_sleeper.seen_from := coalesce(v_sleeper.seen_from, pg_current_xact_id());
            v_sleeper.is_settled := pgbaton._is_seen_by_all(v_sleeper.seen_from);
        end if;
        v_poll := pgbaton._next_poll(
            v_queues.ids, v_queues.plain_ids, v_queues.limited_ids, job_types, types_by_queue, tags, worker_id, v_now,
            coalesce(max_wait, '30 seconds')
        );
        exit when v_runs_maintenance or not v_poll.is_overdue;
        v_runs_maintenance := true;
    end loop;
    -- A worker whose jobs are all behind an offer to another sleeps until that ends, or is woken for what is left. It
    -- is assumed to claim as many jobs as any max_running allows.
    if v_poll.wait = '0' and v_queues.limited_ids is not null then
        v_yielded := (pgbaton._yield_to_idle_workers(
            worker_id, v_queues.limited_ids, job_types, types_by_queue, tags, 1000
        )).yielded;
        if (case when v_yielded is not null then not pgbaton._has_work_left(
            v_queues.ids, v_queues.limited_ids, job_types, types_by_queue, tags, v_yielded
        ) end) then
            v_poll.wait := least(pgbaton._offer_time(), max_wait);
        end if;
    end if;
    wait := v_poll.wait;
    if take_turns and wait > '0' then
        wait := least(
            pgbaton._staggered_time(v_floor, v_sleeper, pgbaton._add_interval(v_now, wait)) - v_now,
            coalesce(max_wait, '30 seconds')
        );
    end if;
    wait := least(wait, case when not v_sleeper.is_settled then interval '0.2 seconds' end);
    -- Workers that take turns store the exact time, because _staggered_time compares it for equality.
    v_sleeper.asleep_until := pgbaton._add_interval(
        v_now, case when take_turns and wait > '0' then wait else greatest(wait, '0.2 seconds') end
    );
    -- Only a worker that can claim nothing begins to wait for a limit. One that finds a job has what is left of its
    -- offer to claim it, so it cannot keep the capacity by registering. A cohort would hide the job from it.
    v_sleeper.expected_by := case
        when v_queues.limited_ids is null then null
        when (case when pgbaton._has_cohorts() then pgbaton._held_cohort(worker_id) end) is not null then null
        when v_poll.wait > '0' then v_sleeper.asleep_until + pgbaton._offer_time()
        when v_sleeper.expected_by > v_now then least(v_sleeper.expected_by, v_now + pgbaton._offer_time())
    end;
    v_sleeper.limited_ids := case when v_sleeper.expected_by is not null then v_queues.limited_ids end;
    if not v_is_registered then
        v_sleeper.registered_by := pg_current_xact_id();
    end if;
    perform pgbaton._register_sleeper(v_sleeper);
end;
$$;
