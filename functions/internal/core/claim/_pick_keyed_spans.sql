-- _pick_plain_spans for a lane of any other queue. Returns the first job of each span, and the keys that they hold.
-- A job over the rate of its key is deferred, and another one is taken instead. throttled_lanes has the lane once for
-- each such job, and throttled_until is the earliest time to which one was deferred.
create or replace function pgbaton._pick_keyed_spans(
    lane_id integer, from_position bigint, to_position bigint, worker_id text, limited_id integer,
    inout admitted bigint, free pgbaton.permit[], batch_size integer, inout missing bigint, inout cohort bigint,
    inout permits pgbaton.permit[], out first_position bigint, out is_at_limit boolean,
    out first_ids bigint[], out keys text[], out throttled_lanes integer[], out throttled_until timestamptz
)
language plpgsql volatile
as $$
declare
    v_spans cursor for
        select s.lo, s.hi, s.position, s.state, s.held_key from only pgbaton.span as s
        where s.lane_id = _pick_keyed_spans.lane_id and s.ready and s.position between from_position and to_position
            and pgbaton._fits_cohort(s.state, s.lo, cohort)
        order by s.lane_id, s.position
        for update skip locked;
    v_span record;
    v_allowed bigint;  -- how many jobs of the span may be taken
    v_spare bigint := 0;  -- how many further jobs the permits that are already locked admit
    v_kinds pgbaton.limit_kind[];  -- the limits, read after _acquire_permits has locked them against changes
    v_needs_permits boolean;
    v_has_key_rate boolean;
    v_later timestamptz;  -- when the rate of a job's key allows it to start; null means now
begin
    open v_spans;
    while missing > 0 and (cohort < 0) is not true loop
        fetch v_spans into v_span;
        exit when not found;
        first_position := coalesce(first_position, v_span.position);
        if v_span.state = 'unknown_retry' and cohort is null and pgbaton._cohort_of(v_span.lo) > 0 then
            cohort := pgbaton._choose_cohort(worker_id, v_span.lo, missing = batch_size);
            from_position := v_span.position + 1;
            close v_spans;
            open v_spans;  -- now without the other cohorts
            continue when cohort >= 0 and pgbaton._cohort_of(v_span.lo) <> cohort;
        end if;

        v_allowed := least(missing, v_span.hi - v_span.lo + 1);
        if limited_id is not null then
            if v_kinds is null or v_needs_permits then
                if v_spare < v_allowed then
                    v_spare := v_allowed;
                    -- Each request reads all permits of the claim, so double them, up to the jobs in sight.
                    if admitted >= 4 then
                        select greatest(count(*), v_allowed) into v_spare from (
                            select from only pgbaton.span as s
                            where s.lane_id = _pick_keyed_spans.lane_id and s.ready
                                and s.position between v_span.position and to_position
                            order by s.lane_id, s.position
                            limit least(missing, admitted)
                        ) as n;
                    end if;
                    select a.permits, a.admitted into permits, v_spare
                    from pgbaton._acquire_permits(
                        limited_id, v_spare, coalesce(_pick_keyed_spans.admitted, 0), free, batch_size + 1, permits
                    ) as a;
                end if;
                v_allowed := least(v_allowed, v_spare);
                is_at_limit := v_allowed = 0;
                exit when is_at_limit;
            end if;
            if v_kinds is null then
                v_kinds := array(select l.kind from pgbaton.queue_limit as l where l.queue_id = limited_id);
                v_needs_permits := v_kinds && '{running,rate,burst}';
                v_has_key_rate := v_kinds && '{key_rate}';
            end if;
            if v_has_key_rate and v_span.held_key <> '' then
                v_later := pgbaton._throttle_job(v_span.lo, limited_id, v_span.held_key);
                if v_later is not null then  -- the next job can use its permit
                    throttled_lanes := throttled_lanes || lane_id;
                    throttled_until := least(throttled_until, v_later);
                    continue;
                end if;
            end if;
            admitted := coalesce(admitted, 0) + v_allowed;
            v_spare := v_spare - v_allowed;
        end if;

        first_ids := first_ids || v_span.lo;
        if v_span.held_key is not null then
            keys := keys || v_span.held_key;
        end if;
        missing := missing - v_allowed;
        if v_allowed <= v_span.hi - v_span.lo then  -- only a part of the span is needed, or admitted
            perform pgbaton._split_span(v_span.lo, v_span.lo + v_allowed - 1);
            is_at_limit := missing > 0;
            exit;
        end if;
    end loop;
    close v_spans;
end;
$$;
