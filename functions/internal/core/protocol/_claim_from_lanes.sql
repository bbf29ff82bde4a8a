-- Claims the work that _check_for_work has just found. queue_ids, lanes and has_joint_turns are its results; plain_ids,
-- limited_ids and queue_lease come from _claimable_queues. The results are those of _claim_and_poll, for a worker that
-- checks again within _recheck_time. may_register: false if it must claim again at once, or if _begin_wait must decide
-- how it waits for a limit. is_blocked is set only if the claim covered all of limited_ids, since the caller then
-- leaves the notifications for them to this claim.
create or replace function pgbaton._claim_from_lanes(
    worker_id text, queue_ids integer[], plain_ids integer[], limited_ids integer[], queue_lease interval,
    job_types text[], types_by_queue jsonb, tags text[], batch_size integer, lease interval, lanes pgbaton.lanes,
    has_joint_turns boolean, out spans pgbaton.span[], out jobs bigint, out wait interval, out is_busy boolean,
    out is_blocked boolean, out may_register boolean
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
        if v_id = any (limited_ids) then
            v_limited_ids := v_limited_ids || v_id;
        end if;
    end loop;
    -- For one lane without tenants or limits, the general claim costs no more.
    if v_is_simple and (has_joint_turns is not null or v_limited_ids is not null or cardinality(lanes.lane_ids) > 1)
    then
        v_claim := pgbaton._claim_all_found(
            worker_id, queue_ids, job_types, types_by_queue, tags, batch_size, lease, lanes.lane_ids, has_joint_turns
        );
        spans := v_claim.spans;
        jobs := v_claim.jobs;
        if v_claim.is_short then  -- the other claim is about to end
            wait := '0.004 seconds';
        end if;
    end if;
    if jobs is null then
        if not v_is_simple or v_limited_ids is not null then
            select * into spans, jobs, wait, is_busy, is_blocked from pgbaton._claim_and_poll(
                worker_id, array(select q.name from pgbaton.queue as q where q.id = any (queue_ids)), job_types,
                types_by_queue, tags, batch_size, lease, 1, looks_again => true, lanes => lanes
            );
            is_blocked := is_blocked and queue_ids @> limited_ids;
            may_register := wait > '0' and (is_busy and v_limited_ids is not null) is not true;
            return;
        end if;
        select * into spans, jobs from pgbaton._sort_claimed_spans(pgbaton._claim_spans(
            worker_id, queue_ids, plain_ids, null, queue_lease, job_types, types_by_queue, tags, batch_size, lease, 0,
            lanes
        ));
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
