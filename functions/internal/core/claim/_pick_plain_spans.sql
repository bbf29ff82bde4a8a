-- Locks spans in a range of one lane of a standard queue, for _pick_from_lanes, which explains the results. It locks
-- them one by one, because locking more than are needed would starve the other workers.
-- missing: how many jobs the claim still needs. first_position: that of the first span found.
-- cohort: the only cohort that the worker may take. _choose_cohort sets it at the first isolated job.
-- limited_id: the queue, if it has limits. admitted: how many jobs they have admitted in this claim; null means none.
-- is_at_limit: they admit no more.
create or replace function pgbaton._pick_plain_spans(
    lane_id integer, from_position bigint, to_position bigint, worker_id text, limited_id integer,
    inout admitted bigint, free pgbaton.permit[], batch_size integer, inout missing bigint, inout cohort bigint,
    inout permits pgbaton.permit[], out first_position bigint, out is_at_limit boolean,
    out last_ids bigint[], out mergeable_ids bigint[], out cut_span pgbaton.span
)
language plpgsql volatile
as $$
declare
    v_spans cursor for
        select s.lo, s.hi, s.position, s.state, num_nonnulls(s.singleton_key, s.claimed_at, s.run_at) as marks
        from pgbaton.ready_span as s
        where s.lane_id = _pick_plain_spans.lane_id and s.position between from_position and to_position
            and pgbaton._fits_cohort(s.state, s.lo, cohort)
        order by s.lane_id, s.position
        for update skip locked;
    v_span record;
    v_allowed bigint;  -- how many jobs of the span the limits admit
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

        if limited_id is not null then
            select a.permits, a.admitted into permits, v_allowed
            from pgbaton._acquire_permits(
                limited_id, least(missing, v_span.hi - v_span.lo + 1), coalesce(_pick_plain_spans.admitted, 0), free,
                batch_size + 1, permits
            ) as a;
            admitted := coalesce(admitted, 0) + v_allowed;
            if v_allowed < missing and v_allowed <= v_span.hi - v_span.lo then
                if v_allowed > 0 then
                    perform pgbaton._split_span(v_span.lo, v_span.lo + v_allowed - 1);
                    last_ids := last_ids || (v_span.lo + v_allowed - 1);
                    missing := missing - v_allowed;
                end if;
                is_at_limit := true;
                exit;
            end if;
        end if;

        if v_span.hi - v_span.lo >= missing then  -- the span has more jobs than are needed
            update pgbaton.ready_span as s set lo = s.lo + missing where s.hi = v_span.hi returning s.* into cut_span;
            cut_span.lo := v_span.lo;
            cut_span.hi := v_span.lo + missing - 1;
            cut_span.position := cut_span.position - (v_span.hi - cut_span.hi);
            missing := 0;
        elsif v_span.hi = v_span.lo and v_span.marks = 0 then
            mergeable_ids := mergeable_ids || v_span.hi;
            missing := missing - 1;
        else
            last_ids := last_ids || v_span.hi;
            missing := missing - (v_span.hi - v_span.lo + 1);
        end if;
    end loop;
    close v_spans;
end;
$$;
