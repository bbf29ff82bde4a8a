-- Fast path of report_and_claim for busy keys. If nothing else is claimable for the worker, a claim after completing
-- FIFO jobs would take exactly their successors. So these go from waiting to active at once, and wake no other worker.
-- Call it if _may_hand_over. It never waits for a span.
-- reported: the jobs of outcomes, if all completions were stored; null if nothing was changed.
-- spans, jobs, wait and is_busy: as from _claim_batch. If spans is null, the caller still has to claim.
create or replace function pgbaton._hand_over_keys(
    outcomes jsonb, completed_ids bigint[], completed_tokens bigint[], worker_id text, filter pgbaton.worker_filter,
    lease interval, completed_results jsonb[] default null, out reported bigint[], out spans pgbaton.span[],
    out jobs bigint, out wait interval, out is_busy boolean
)
language plpgsql volatile
as $$
declare
    v_queues record;
    v_lane_ids integer[];
    v_completed record;
    v_next record;
    v_poll record;
begin
    v_queues := pgbaton._queues_to_claim(filter.queue_names);
    if cardinality(v_queues.limited_ids) >= cardinality(v_queues.ids) then
        return;
    end if;
    v_lane_ids := pgbaton._lanes_if_empty(v_queues.ids, filter);
    if v_lane_ids is null then
        return;
    end if;

    v_completed := pgbaton._complete_for_hand_over(
        outcomes, completed_ids, completed_tokens, v_queues.ids, v_queues.limited_ids, completed_results
    );
    reported := v_completed.reported;
    -- An event may release a job that goes first, such as a child of these jobs.
    if not pgbaton._has_events() then
        v_next := pgbaton._lock_successors(v_completed.spans, v_lane_ids);
        jobs := cardinality(v_next.los);
    end if;
    if jobs is not null then
        spans := pgbaton._lease_successors(
            v_next.los, v_next.his, v_next.lease_tokens, worker_id,
            pgbaton._begin_lease(worker_id, v_queues.ids, lease), coalesce(lease, v_queues.lease)
        );
        if jobs > 1 and cardinality(v_lane_ids) > 1 then
            spans := (pgbaton._sort_claimed_spans(spans)).spans;
        end if;
    end if;
    if jobs is distinct from cardinality(v_completed.spans) then
        perform pgbaton._pass_batons_of(array(
            select h::pgbaton.span from unnest(v_completed.spans) as h
            where (h.queue_id, h.held_key) not in (select s.queue_id, s.held_key from unnest(spans) as s)
        ));
    end if;
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._require_limits_seen(v_completed.spans, null);
    end if;
    if spans is null then
        return;
    elsif v_completed.spans[1].claimed_at > pgbaton._now() - interval '0.025 seconds' then
        wait := pgbaton._brief_wait(v_queues.ids, pgbaton._now());
        is_busy := true;
    else  -- a slower handler would outlast the brief wait, and its worker would poll for nothing
        v_poll := pgbaton._poll_delay(
            worker_id, row(v_queues.ids, v_queues.plain_ids, v_queues.limited_ids, v_queues.lease), filter,
            pgbaton._now(), '30 seconds', are_empty => jobs = cardinality(v_completed.spans)
        );
        wait := case when v_poll.is_overdue then '0' else v_poll.wait end;
        is_busy := v_poll.is_busy;
    end if;
    -- No pick raises this lane's watermark past the dead entries of an earlier backlog, so do it once a second. It may
    -- lock the lane's row, which must come after the spans.
    if date_trunc('second', spans[1].claimed_at) > v_completed.spans[1].claimed_at then
        perform pgbaton._advance_watermark(spans[1].lane_id, false, coalesce((
            select w.value from pgbaton._newest_watermark('lane', spans[1].lane_id) as w
        ), 0), 8192);
    end if;
exception
    -- The rollback releases the locks. The general path then waits in the right order, and gives verdicts and errors.
    when data_exception or integrity_constraint_violation or object_not_in_prerequisite_state or serialization_failure
        or insufficient_resources or program_limit_exceeded or internal_error or sqlstate 'PB000'
    then
        reported := null;
        spans := null;
end;
$$;
