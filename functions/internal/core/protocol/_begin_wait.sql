-- Registers an idle worker for notifications, and returns its channel and how long it may sleep.
-- unavailable: from _subscription_filter.
create or replace function pgbaton._begin_wait(
    worker_id text, queues text[], job_types text[], types_by_queue jsonb, tags text[], max_wait interval,
    take_turns boolean default false, filter_id bigint default null, unavailable text[] default null,
    out channel text, out wait interval
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queues record;
    v_max_wait constant interval := coalesce(max_wait, '30 seconds');
    v_look record;
    v_sleeper pgbaton.sleeper;
    v_yielded integer[];
begin
    if queues = '{}' and unavailable is not null then
        select null::integer[] as ids, null::integer[] as plain_ids, null::integer[] as limited_ids,
            null::interval as lease
        into v_queues;
    else
        v_queues := pgbaton._claimable_queues(queues);
    end if;
    if (octet_length(worker_id) between 1 and 255 and job_types is null
        and max_wait > '0' and max_wait <= '1 day') is not true
    then
        perform pgbaton._check_wait(worker_id, job_types, max_wait);
    end if;
    v_look := pgbaton._check_for_work(
        worker_id, case when queues is not null then queues || unavailable end, v_queues.ids, v_queues.plain_ids,
        v_queues.lease, job_types, types_by_queue, tags, v_now, v_max_wait, take_turns
    );
    wait := v_look.wait;
    if v_look.ids is not null then  -- limits, pauses or a cohort may keep the worker from these jobs
        wait := (pgbaton._next_poll(
            v_look.ids, v_queues.plain_ids, v_queues.limited_ids, job_types, types_by_queue, tags, worker_id, v_now,
            wait
        )).wait;
    end if;
    -- A worker whose jobs are all behind an offer to another sleeps until that ends, or is woken for what is left. It
    -- is assumed to claim as many jobs as any max_running allows.
    if wait = '0' and v_queues.limited_ids is not null then
        v_yielded := (pgbaton._yield_to_idle_workers(
            worker_id, v_queues.limited_ids, job_types, types_by_queue, tags, 1000
        )).yielded;
        if (case when v_yielded is not null then not pgbaton._has_work_left(
            v_queues.ids, v_queues.limited_ids, job_types, types_by_queue, tags, v_yielded
        ) end) then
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
