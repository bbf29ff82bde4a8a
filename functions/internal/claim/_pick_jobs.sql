-- Locks the next batch_size claimable jobs that match a filter, through _pick_from_one_lane if that applies. The
-- results are those of _pick_spans, except that jobs is null if every queue is at its limits.
-- If a ring matches, this is one round of _pick_round, which explains passed, cuts and turns.
create or replace function pgbaton._pick_jobs(
    worker_id text, queue_ids integer[], plain_ids integer[], limited_ids integer[], job_types text[],
    types_by_queue jsonb, tags text[], batch_size integer, inout passed integer[] default null, out his bigint[],
    out lone_his bigint[], out cut pgbaton.span, out los bigint[], out jobs bigint, out has_twins boolean,
    out permits pgbaton.permit[], out cuts pgbaton.span[], out turns pgbaton.taken_turn[]
)
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_free pgbaton.permit[];
    v_lanes pgbaton.lanes;
    v_found record;
    v_picked record;
    v_turns record;
begin
    if limited_ids is not null then
        select * into queue_ids, v_free from pgbaton._queues_with_capacity(queue_ids, limited_ids, batch_size + 1);
        if queue_ids = '{}' then
            passed := null;
            return;
        end if;
    elsif cardinality(queue_ids) = 1 and queue_ids[1] = plain_ids[1] and batch_size <= 64  -- the size of a span
        and types_by_queue is null and v_event_floor is null and passed is null
    then
        v_found := pgbaton._pick_from_one_lane(queue_ids[1], job_types, tags, batch_size);
        cut := v_found.cut;
        if cut.lo is not null then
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
        v_lanes := pgbaton._lane_starts(queue_ids, plain_ids, job_types, tags, v_event_floor, types_by_queue);
    end if;
    if 0 > any (v_lanes.lane_ids) or passed is not null then
        v_turns := pgbaton._pick_round(v_lanes, limited_ids, batch_size, v_free, worker_id, tags, passed);
        select
            v_turns.passed, v_turns.his, v_turns.lone_his, v_turns.cuts, v_turns.los, v_turns.jobs, v_turns.has_twins,
            v_turns.permits, v_turns.turns
        into passed, his, lone_his, cuts, los, jobs, has_twins, permits, turns;
        return;
    end if;
    v_picked := pgbaton._pick_spans(v_lanes, limited_ids, batch_size, v_free, worker_id);
    his := v_picked.his;
    lone_his := v_picked.lone_his;
    cut := v_picked.cut;
    los := v_picked.los;
    jobs := v_picked.jobs;
    has_twins := v_picked.has_twins;
    permits := v_picked.permits;
end;
$$;
