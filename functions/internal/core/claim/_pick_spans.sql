-- Takes the jobs that limits and cohorts allow from a cursor of _open_spans, and closes it. _pick_from_lanes explains
-- the results. A job over the rate of its key is deferred, and another one is taken instead.
-- until: where the cursor ends; in the result, how far it was read. first_position: that of its first span.
-- missing: how many jobs the claim still needs. keys: those that the spans of first_ids hold.
-- admitted: how many jobs each of limited_ids has admitted in this claim; null means none.
--
-- It stops early for three reasons, and the caller then opens another cursor:
-- cohort: the only cohort that the worker may take. _choose_cohort has set it at the first isolated job.
-- full_id: the limits of this queue admit no more. edge_id: the cursor has no further spans of this lane.
create or replace function pgbaton._pick_spans(
    spans refcursor, worker_id text, limited_ids integer[], free pgbaton.permit[], batch_size integer,
    inout until bigint, inout missing bigint, inout cohort bigint, inout admitted bigint[],
    inout permits pgbaton.permit[], out first_position bigint, out full_id integer, out edge_id integer,
    out last_ids bigint[], out mergeable_ids bigint[], out cut_span pgbaton.span, out first_ids bigint[],
    out keys text[]
)
language plpgsql volatile
as $$
declare
    v_spans refcursor := spans;  -- pgspot cannot parse a fetch from a parameter
    v_lo bigint;
    v_hi bigint;
    v_position bigint;
    v_state pgbaton.span.state%type;
    v_queue_id integer;
    v_lane_id integer;
    v_held_key text;
    v_is_plain boolean;
    v_marks integer;
    v_is_edge boolean;
    v_stops boolean;
    v_allowed bigint;  -- how many jobs of the span may be taken
    v_limited integer;  -- the index of the span's queue in limited_ids and in the next two arrays
    v_spare bigint[];  -- how many further jobs the permits that are already locked admit
    v_has_key_rate boolean[];
    v_kinds pgbaton.limit_kind[];
    v_more bigint;
    v_later timestamptz;  -- when the rate of a job's key allows it to start; null means now
    v_throttled_lanes integer[];  -- the lane of each deferred job
    v_throttled_until timestamptz;
begin
    while missing > 0 and v_stops is not true loop
        fetch v_spans
        into v_lo, v_hi, v_position, v_state, v_queue_id, v_lane_id, v_held_key, v_is_plain, v_marks, v_is_edge;
        exit when not found;
        if first_position is null or v_is_edge or v_state = 'unknown_retry' then
            first_position := coalesce(first_position, v_position);
            if v_is_edge then
                edge_id := v_lane_id;
                v_stops := true;
                exit when v_lo is null;
            end if;
            if v_state = 'unknown_retry' and cohort is null and pgbaton._cohort_of(v_lo) > 0 then
                cohort := pgbaton._choose_cohort(worker_id, v_lo, missing = batch_size);
                v_stops := true;
                exit when cohort >= 0 and pgbaton._cohort_of(v_lo) <> cohort;
            end if;
        end if;

        v_allowed := least(missing, v_hi - v_lo + 1);
        if v_queue_id = any (limited_ids) then
            v_limited := array_position(limited_ids, v_queue_id);
            if coalesce(v_spare[v_limited], 0) < v_allowed then
                v_more := v_allowed;
                -- Each request reads all permits of the claim, so double them, up to the jobs in sight.
                if admitted[v_limited] >= 4 and missing > v_allowed then
                    select greatest(count(*), v_allowed) into v_more from (
                        select from pgbaton.claimable_span as s
                        where s.lane_id = v_lane_id and s.position between v_position and until
                        limit least(missing, admitted[v_limited])
                    ) as n;
                end if;
                select a.permits, a.admitted into permits, v_more
                from pgbaton._acquire_permits(
                    v_queue_id, v_more, coalesce(_pick_spans.admitted[v_limited], 0), free, batch_size + 1, permits
                ) as a;
                v_spare[v_limited] := v_more;
                if v_more < v_allowed then
                    v_allowed := v_more;
                    full_id := v_queue_id;
                    v_stops := true;
                    exit when v_allowed = 0;
                end if;
                -- The limits are read after _acquire_permits has locked them against changes.
                if not v_is_plain and v_has_key_rate[v_limited] is null then
                    v_kinds := array(select l.kind from pgbaton.queue_limit as l where l.queue_id = v_queue_id);
                    v_has_key_rate[v_limited] := v_kinds && '{key_rate}';
                    v_spare[v_limited] := case when v_kinds && '{running,rate,burst}' then v_more else missing end;
                end if;
            end if;
            if v_has_key_rate[v_limited] and v_held_key <> '' then
                v_later := pgbaton._throttle_job(v_lo, v_queue_id, v_held_key);
                if v_later is not null then  -- the next job can use its permit
                    v_throttled_lanes := v_throttled_lanes || v_lane_id;
                    v_throttled_until := least(v_throttled_until, v_later);
                    continue;
                end if;
            end if;
            admitted[v_limited] := coalesce(admitted[v_limited], 0) + v_allowed;
            v_spare[v_limited] := v_spare[v_limited] - v_allowed;
        end if;

        missing := missing - v_allowed;
        if v_allowed <= v_hi - v_lo then  -- only a part of the span is needed, or admitted
            if v_is_plain and missing = 0 then
                update pgbaton.ready_span as s set lo = s.lo + v_allowed where s.hi = v_hi returning s.* into cut_span;
                cut_span.lo := v_lo;
                cut_span.hi := v_lo + v_allowed - 1;
                cut_span.position := cut_span.position - (v_hi - cut_span.hi);
                exit;
            end if;
            perform pgbaton._split_span(v_lo, v_lo + v_allowed - 1);
        end if;
        if not v_is_plain then
            first_ids := array_append(first_ids, v_lo);
            if v_held_key is not null then
                keys := array_append(keys, v_held_key);
            end if;
        elsif v_hi = v_lo and v_marks = 0 then
            mergeable_ids := array_append(mergeable_ids, v_lo);
        else
            last_ids := array_append(last_ids, v_lo + v_allowed - 1);
        end if;
    end loop;
    close v_spans;
    until := coalesce(v_position, until);
    if v_throttled_lanes is not null then
        perform pgbaton._wake_lanes(v_throttled_lanes, v_throttled_until);
    end if;
end;
$$;
