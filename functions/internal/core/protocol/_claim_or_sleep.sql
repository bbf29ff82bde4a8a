-- _claim_batch followed by _wait_for_work, for a worker that takes turns, with one reading of its lanes for both. The
-- claim covers only the lanes in which that reading found work. Call it under READ COMMITTED.
-- is_registered: the worker may sleep for wait without another call. Only a reading that found no work lets it sleep
-- for more than _recheck_time.
create or replace function pgbaton._claim_or_sleep(
    worker_id text, filter pgbaton.worker_filter, batch_size integer, lease interval, max_wait interval,
    filter_id bigint, out spans pgbaton.span[], out jobs bigint, out wait interval, out is_busy boolean,
    out is_blocked boolean, out is_registered boolean
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_position constant bigint := pg_sequence_last_value('pgbaton.position_seq');
    v_queues constant pgbaton.queue_set := pgbaton._claimable_queues(filter.queue_names);
    v_check record := pgbaton._look_for_work(worker_id, v_queues, filter, v_now, max_wait, filter_id is not null);
    v_sleeper pgbaton.sleeper := v_check.sleeper;
    v_claim record;
    v_floor bigint;
begin
    wait := v_check.wait;
    if v_check.has_dry_key and v_check.ids is null and filter_id is not null then  -- only a commit can help
        is_busy := v_check.is_busy;
    elsif v_check.is_busy then  -- the claim's own maintenance may make a job claimable in any queue
        select * into spans, jobs, wait, is_busy, is_blocked
        from pgbaton._claim_batch(worker_id, filter, batch_size, lease, 1);
        return;
    elsif v_check.ids is not null then
        v_claim := pgbaton._claim_found_work(
            worker_id, v_queues, filter, batch_size, lease, v_check.ids, v_check.lanes, v_check.has_joint_turns
        );
        spans := v_claim.spans;
        jobs := v_claim.jobs;
        wait := least(wait, v_claim.wait, pgbaton._recheck_time());
        is_busy := v_claim.is_busy;
        is_blocked := v_claim.is_blocked;
        if not v_claim.may_register then
            return;
        elsif jobs is not null then  -- the claim has deleted the row
            v_sleeper.id := null;
            v_sleeper.is_settled := false;
            v_sleeper.asleep_at := v_now;
            v_check.has_silent_job := v_check.has_silent_job
                or filter_id is not null and not v_queues.ids <@ coalesce(v_queues.plain_ids, '{}');
        end if;
    end if;
    -- A job that arrived during this call may have found nobody to wake.
    if v_sleeper.id is null and pg_sequence_last_value('pgbaton.position_seq') > v_position then
        v_floor := pgbaton._sleeper_floor();
        if not exists (select from pgbaton._fellow_sleepers(v_floor, v_sleeper) as s where s.asleep_until > v_now) then
            wait := least(wait, '0.002 seconds');
        end if;
    end if;
    v_sleeper.takes_turns := true;
    v_sleeper.filter_id := filter_id;
    wait := pgbaton._register_wait(
        v_sleeper, v_queues.limited_ids, v_now, wait, max_wait, v_check.has_silent_job, v_check.has_dry_key
    );
    is_registered := true;
end;
$$;
