-- Registers an idle worker for notifications, and returns its channel and how long it may sleep.
create or replace function pgbaton._wait_for_work(
    worker_id text, filter pgbaton.worker_filter, max_wait interval, take_turns boolean default false,
    filter_id bigint default null, out channel text, out wait interval
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queues pgbaton.queue_set;
    v_found pgbaton.queue_set;
    v_max_wait constant interval := coalesce(max_wait, '30 seconds');
    v_look record;
    v_sleeper pgbaton.sleeper;
    v_yielded integer[];
    v_lanes pgbaton.lanes;
    v_event_floor bigint;
begin
    if (filter.queue_names = '{}' and filter.unavailable is not null) is not true then
        v_queues := pgbaton._claimable_queues(filter.queue_names);
    end if;
    if (octet_length(worker_id) between 1 and 255 and filter.job_types is null
        and max_wait > '0' and max_wait <= '1 day') is not true
    then
        perform pgbaton._check_claim(worker_id, filter.job_types, 1, null);
        perform pgbaton._check_duration('max_wait', max_wait, may_be_zero => false);
    end if;
    v_look := pgbaton._look_for_work(worker_id, v_queues, filter, v_now, v_max_wait, take_turns);
    wait := v_look.wait;
    if v_look.ids is not null then  -- limits, pauses or a cohort may keep the worker from these jobs
        v_found := v_queues;
        v_found.ids := v_look.ids;
        wait := (pgbaton._poll_delay(worker_id, v_found, filter, v_now, wait)).wait;
    end if;
    -- A worker whose jobs are all behind an offer to another sleeps until that ends, or is woken for what is left. It
    -- is assumed to claim as many jobs as any max_running allows.
    if wait = '0' and v_queues.limited_ids is not null then
        v_yielded := (pgbaton._yield_to_sleepers(worker_id, v_queues.limited_ids, filter, 1000)).yielded;
    end if;
    if v_yielded is not null then
        v_event_floor := pgbaton._event_floor();
        v_lanes := pgbaton._scan_starts(
            (pgbaton._queues_with_capacity(v_queues.ids, v_queues.limited_ids)).open_ids, null, null, filter
        );
        if not exists (
            select from unnest(v_lanes.lane_ids) as l (id)
            cross join lateral pgbaton._next_in_line(
                l.id, filter.tags, cardinality(v_yielded) + 1, v_event_floor, v_now
            ) as n
            where l.id <> all (v_yielded) and n.lane_id <> all (v_yielded)
        ) then
            wait := least(pgbaton._offer_time(), max_wait);
        end if;
    end if;
    v_sleeper := v_look.sleeper;
    if v_sleeper.id is null and v_sleeper.queue_ids[1] < 0 then  -- only a claim tells it which queue it waits for
        wait := '0';
    end if;
    v_sleeper.takes_turns := take_turns;
    v_sleeper.filter_id := case when take_turns then filter_id end;
    channel := v_sleeper.channel;
    wait := pgbaton._register_wait(
        v_sleeper, v_queues.limited_ids, v_now, wait, v_max_wait, v_look.has_silent_job, v_look.has_dry_key
    );
end;
$$;
