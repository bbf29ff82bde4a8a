-- _claim_and_poll followed by _begin_wait, for a worker that takes turns, with one reading of its lanes for both. The
-- claim covers only the queues in which that reading found work. Call it under READ COMMITTED.
-- is_registered: the worker may sleep for wait without another call. Only a reading that found no work lets it sleep
-- for more than 0.2 seconds.
create or replace function pgbaton._claim_or_wait(
    worker_id text, queues text[], job_types text[], types_by_queue jsonb, tags text[], batch_size integer,
    lease interval, max_wait interval, out spans pgbaton.span[], out jobs bigint, out wait interval,
    out is_busy boolean, out is_blocked boolean, out is_registered boolean
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queues constant record := pgbaton._claimable_queues(queues);
    v_look constant record := pgbaton._look_for_work(
        worker_id, queues, v_queues.ids, v_queues.plain_ids, job_types, types_by_queue, tags, v_now, max_wait
    );
    v_sleeper pgbaton.sleeper := v_look.sleeper;
    v_is_limited boolean;
    v_claim record;
begin
    wait := v_look.wait;
    if v_look.is_busy then  -- the claim's own maintenance may make a job claimable in any queue
        select * into spans, jobs, wait, is_busy, is_blocked
        from pgbaton._claim_and_poll(worker_id, queues, job_types, types_by_queue, tags, batch_size, lease, 1);
        return;
    elsif v_look.ids is not null then
        v_is_limited := coalesce(v_look.ids && v_queues.limited_ids, false);
        v_claim := pgbaton._claim_and_poll(
            worker_id, v_look.names,
            -- Sharing a limit compares the filters of workers, so it needs the whole one.
            case when v_is_limited then job_types else coalesce(v_look.types, job_types) end,
            types_by_queue, tags, batch_size, lease, 1, looks_again => true
        );
        spans := v_claim.spans;
        jobs := v_claim.jobs;
        wait := least(wait, v_claim.wait, '0.2 seconds');
        is_busy := v_claim.is_busy;
        is_blocked := v_claim.is_blocked;
        if wait = '0' or is_busy and v_is_limited then  -- _begin_wait knows when a worker may wait for a limit
            return;
        elsif jobs is not null then  -- the claim has deleted the row
            v_sleeper.id := null;
            v_sleeper.is_settled := false;
            v_sleeper.asleep_at := v_now;
        end if;
    end if;
    v_sleeper.takes_turns := true;
    wait := pgbaton._register_wait(v_sleeper, v_queues.limited_ids, v_now, wait, max_wait);
    is_registered := true;
end;
$$;
