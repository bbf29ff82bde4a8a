-- The claim of report_and_claim. Returns the leased and reserved spans in claim order, the number of their jobs, and
-- how long the worker should wait before it claims again. With empty queue_names it claims nothing.
-- is_busy: as from _poll_delay. is_blocked: it got none of the jobs that are claimable for it.
-- looks_again: the caller registers the worker, unless it is busy.
-- lanes: see _pick_and_lease.
create or replace function pgbaton._claim_batch(
    worker_id text, filter pgbaton.worker_filter, batch_size integer, lease interval, key_batch_size integer,
    looks_again boolean default false, lanes pgbaton.lanes default null,
    out spans pgbaton.span[], out jobs bigint, out wait interval, out is_busy boolean, out is_blocked boolean
)
language plpgsql volatile
as $$
declare
    v_parent_ids bigint[];
    v_claim record;
    v_found record;
    v_queues pgbaton.queue_set;
    v_poll record;
    v_reserved pgbaton.span[];
begin
    if filter.queue_names = '{}' then
        wait := '30 seconds';
        return;
    elsif pgbaton._has_dependencies_or_limits() then
        v_parent_ids := pgbaton._unsettled_parents(pgbaton._event_floor());
    end if;
    v_found := pgbaton._queues_to_claim(filter.queue_names);
    v_queues := row(v_found.ids, v_found.plain_ids, v_found.limited_ids, v_found.lease);
    v_claim := pgbaton._sort_claimed_spans(pgbaton._pick_and_lease(
        worker_id, v_queues, filter, batch_size, lease,
        case when key_batch_size > 1 then pgbaton._first_key_batch_token() else 0 end,
        -- The lanes are of no use if a queue is paused or draining.
        case when cardinality(v_queues.ids) = cardinality(filter.queue_names) then lanes end
    ));
    wait := '0';
    if v_claim.jobs = batch_size then
        null;  -- a branch of its own, since PL/pgSQL prepares all of a condition that it reaches
    -- New parents mean that this claim passed a cancellation on, and the next one continues the cascade.
    elsif pgbaton._unsettled_parents(pgbaton._event_floor()) <@ coalesce(v_parent_ids, '{}') then
        v_poll := pgbaton._poll_delay(worker_id, v_queues, filter, pgbaton._now(), '30 seconds');
        if v_claim.jobs is null and v_poll.wait = '0' then  -- the jobs are locked, or it has yielded their limit
            wait := '0.05 seconds';
            is_busy := true;
            is_blocked := true;
        elsif v_claim.jobs is null or not v_poll.is_overdue then
            wait := v_poll.wait;
            is_busy := v_poll.is_busy;
        end if;
        if v_queues.limited_ids is not null then
            if is_blocked then  -- an offer that it could not use ends here
                perform pgbaton._unregister_sleeper(worker_id);
            elsif v_claim.jobs is not null and v_poll.wait > '0' and not v_queues.limited_ids <@ array(
                -- A queue without tenants that gave it a job has not passed it over.
                select s.queue_id from unnest(v_claim.spans) as s where pgbaton._is_common_lane(s.lane_id)
            ) then
                perform pgbaton._wait_for_limits(worker_id, v_queues.limited_ids, filter)
                where not looks_again or v_poll.is_busy;
            end if;
        end if;
    end if;
    if key_batch_size > 1 then
        v_reserved := pgbaton._build_key_batches(v_claim.spans, filter, key_batch_size - 1);
        if v_reserved is not null then
            v_claim := pgbaton._merge_reserved_spans(v_claim.spans, v_reserved);
        end if;
    end if;
    spans := v_claim.spans;
    jobs := v_claim.jobs;
end;
$$;
