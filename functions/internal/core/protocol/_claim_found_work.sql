-- Claims the work that _look_for_work has just found. queues: from _claimable_queues. queue_ids, lanes and
-- has_joint_turns: where it found work. The results are those of _claim_batch, for a worker that checks again within
-- _recheck_time. may_register: false if it must claim again at once, or if _wait_for_work must decide how it waits for
-- a limit. is_blocked is set only if the claim covered all limited queues, since the caller then leaves the
-- notifications for them to this claim.
create or replace function pgbaton._claim_found_work(
    worker_id text, queues pgbaton.queue_set, filter pgbaton.worker_filter, batch_size integer, lease interval,
    queue_ids integer[], lanes pgbaton.lanes, has_joint_turns boolean, out spans pgbaton.span[], out jobs bigint,
    out wait interval, out is_busy boolean, out is_blocked boolean, out may_register boolean
)
language plpgsql volatile
as $$
declare
    v_is_simple boolean := pgbaton._event_floor() is null and not pgbaton._has_cohorts();
    v_limited_ids integer[];
    v_id integer;
    v_claim record;
begin
    foreach v_id in array queue_ids loop
        v_is_simple := v_is_simple and pgbaton._is_advisory_lock_free(pgbaton._advisory_class('queue drain'), v_id);
        if v_id = any (queues.limited_ids) then
            v_limited_ids := v_limited_ids || v_id;
        end if;
    end loop;
    -- For one lane without tenants or limits, the general claim costs no more.
    if v_is_simple and (has_joint_turns is not null or v_limited_ids is not null or cardinality(lanes.lane_ids) > 1)
    then
        v_claim := pgbaton._claim_all_work(
            worker_id, queue_ids, filter, batch_size, lease, lanes.lane_ids, has_joint_turns
        );
        spans := v_claim.spans;
        jobs := v_claim.jobs;
        if v_claim.is_short then  -- the other claim is about to end
            wait := '0.004 seconds';
        end if;
    end if;
    if jobs is null then
        if not v_is_simple or v_limited_ids is not null then
            filter.queue_names := array(select q.name from pgbaton.queue as q where q.id = any (queue_ids));
            select * into spans, jobs, wait, is_busy, is_blocked
            from pgbaton._claim_batch(worker_id, filter, batch_size, lease, 1, looks_again => true, lanes => lanes);
            is_blocked := is_blocked and queue_ids @> queues.limited_ids;
            may_register := wait > '0' and (is_busy and v_limited_ids is not null) is not true;
            return;
        end if;
        queues.ids := queue_ids;
        queues.limited_ids := null;
        select * into spans, jobs
        from pgbaton._sort_claimed_spans(
            pgbaton._pick_and_lease(worker_id, queues, filter, batch_size, lease, 0, lanes)
        );
    end if;

    -- Any job that is left is locked, most likely by another claim.
    jobs := nullif(jobs, 0);
    may_register := jobs is distinct from batch_size;
    if jobs is null then
        wait := coalesce(wait, '0.05 seconds');
        is_busy := true;
    else
        wait := case when may_register then least(wait, lease) else '0' end;
    end if;
end;
$$;
