-- Locks the next batch_size claimable jobs that match a filter, through _pick_from_one_lane if that applies. The
-- results are those of _pick_from_lanes, except that jobs is null if every queue is at its limits.
-- If a ring matches, this is one round of _pick_next_round, which explains passed, cut_spans and turns.
-- yielded: the lanes and rings to leave alone, from _yield_to_sleepers.
-- lanes: those of these queues that have work, if the caller has read them.
create or replace function pgbaton._pick_jobs(
    worker_id text, queues pgbaton.queue_set, filter pgbaton.worker_filter, batch_size integer,
    inout passed integer[], yielded integer[], lanes pgbaton.lanes,
    out plain_last_ids bigint[], out mergeable_ids bigint[], out cut_span pgbaton.span, out keyed_first_ids bigint[],
    out jobs bigint, out has_repeated_key boolean, out permits pgbaton.permit[], out cut_spans pgbaton.span[],
    out turns pgbaton.taken_turn[]
)
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_free pgbaton.permit[];
    v_lanes pgbaton.lanes := lanes;
    v_open record;
    v_found record;
    v_picked record;
    v_turns record;
begin
    if queues.limited_ids is not null then
        v_open := pgbaton._queues_with_capacity(queues.ids, queues.limited_ids, batch_size + 1);
        if v_open.open_ids = '{}' then
            passed := null;
            return;
        elsif v_open.open_ids <> queues.ids then
            queues.ids := v_open.open_ids;
            v_lanes := null;
        end if;
        v_free := v_open.free;
    elsif cardinality(queues.ids) = 1 and queues.ids[1] = queues.plain_ids[1]
        and batch_size <= 64  -- the size of a span
        and filter.types_by_queue is null and v_event_floor is null and passed is null and lanes.lane_ids is null
    then
        v_found := pgbaton._pick_from_one_lane(queues.ids[1], filter.job_types, filter.tags, batch_size);
        cut_span := v_found.cut;
        if cut_span.lo is not null then
            jobs := batch_size;
            return;
        end if;
        v_lanes := v_found.lanes;
        if v_lanes.lane_ids is not null and v_lanes.heads[1] is null then
            jobs := 0;
            return;
        end if;
    end if;
    if v_lanes.lane_ids is null then
        v_lanes := pgbaton._scan_starts(queues.ids, queues.plain_ids, v_event_floor, filter);
    end if;
    if yielded is not null then
        v_lanes := pgbaton._without_lanes(v_lanes, yielded);
    end if;
    if pgbaton._has_tenant_lanes(v_lanes.lane_ids) or passed is not null then
        v_turns := pgbaton._pick_next_round(
            v_lanes, queues.limited_ids, batch_size, v_free, worker_id, filter.tags, coalesce(passed, yielded)
        );
        select
            v_turns.passed, v_turns.plain_last_ids, v_turns.mergeable_ids, v_turns.cut_spans, v_turns.keyed_first_ids,
            v_turns.jobs, v_turns.has_repeated_key, v_turns.permits, v_turns.turns
        into passed, plain_last_ids, mergeable_ids, cut_spans, keyed_first_ids, jobs, has_repeated_key, permits, turns;
        return;
    end if;
    v_picked := pgbaton._pick_from_lanes(
        v_lanes, queues.limited_ids, batch_size, v_free, worker_id, is_sparse => lanes.lane_ids is not null
    );
    plain_last_ids := v_picked.plain_last_ids;
    mergeable_ids := v_picked.mergeable_ids;
    cut_span := v_picked.cut_span;
    keyed_first_ids := v_picked.keyed_first_ids;
    jobs := v_picked.jobs;
    has_repeated_key := v_picked.has_repeated_key;
    permits := v_picked.permits;
end;
$$;
