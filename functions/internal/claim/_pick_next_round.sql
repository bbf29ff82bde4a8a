-- One round of a claim whose lanes include rings. It serves the ring or the ordinary lanes that come first by priority
-- and position. A ring whose jobs are older but whose turns are newer alternates with the lanes of other queues.
-- passed: the lanes and rings that have no more jobs for this claim. It is null in the result if that is all of them.
-- cut_spans: as cut_span of _pick_from_lanes, one for each turn. turns: for _end_turns. The rest is as in
-- _pick_from_lanes.
create or replace function pgbaton._pick_next_round(
    lanes pgbaton.lanes, limited_ids integer[], batch_size integer, free pgbaton.permit[], worker_id text, tags text[],
    inout passed integer[], out plain_last_ids bigint[], out mergeable_ids bigint[], out cut_spans pgbaton.span[],
    out keyed_first_ids bigint[], out jobs bigint, out has_repeated_key boolean, out permits pgbaton.permit[],
    out turns pgbaton.taken_turn[]
)
language plpgsql volatile
as $$
declare
    v_ring record;
    v_lanes pgbaton.lanes;
    v_first pgbaton.lanes;
    v_event_floor bigint;
    v_head bigint;
    v_picked record;
begin
    passed := coalesce(passed, '{}');
    select r.*, t.lane_ids, t.head into v_ring
    from unnest(lanes.lane_ids, lanes.priorities, lanes.are_plain) as r (id, priority, is_plain)
    cross join lateral (
        select array_agg(f.lane_id) as lane_ids, min(f.position) as head
        from (
            -- A batch is shared by up to eight tenants, and by more only if these have too few jobs.
            select d.lane_id, d.position from pgbaton._ring_turns(r.id, tags) as d
            where d.lane_id <> all (passed)
            limit 8
        ) as f
    ) as t
    where r.id < 0 and r.id <> all (passed) and t.lane_ids is not null
    order by r.priority desc, t.head
    limit 1;
    if 0 < any (lanes.lane_ids) then
        select array_agg(l.id), array_agg(l.priority), array_agg(l.is_plain), array_agg(l.watermark), array_agg(l.start)
        into v_lanes.lane_ids, v_lanes.priorities, v_lanes.are_plain, v_lanes.watermarks, v_lanes.starts
        from unnest(lanes.lane_ids, lanes.priorities, lanes.are_plain, lanes.watermarks, lanes.starts)
            as l (id, priority, is_plain, watermark, start)
        where l.id > 0 and l.id <> all (passed) and (l.priority < v_ring.priority) is not true;
        v_first := pgbaton._lane_heads(v_lanes, 1);
        if v_first.priorities[1] = v_ring.priority then
            -- Against jobs without a tenant, a ring is as old as the jobs of its next turns.
            v_event_floor := pgbaton._event_floor();
            select least(v_ring.head, min(h.head)) into v_head from unnest(v_ring.lane_ids) as l (id)
            cross join lateral pgbaton._tenant_lane_head(l.id, v_event_floor) as h;
            if v_first.heads[1] < v_head then  -- the rings behind it may have older jobs
                select least(v_head, min(h.head)) into v_head
                from unnest(lanes.lane_ids, lanes.priorities) as r (id, priority)
                cross join lateral (
                    select d.lane_id from pgbaton._ring_turns(r.id, tags) as d where d.lane_id <> all (passed) limit 8
                ) as f
                cross join lateral pgbaton._tenant_lane_head(f.lane_id, v_event_floor) as h
                where r.id < 0 and r.id <> all (passed || v_ring.id) and r.priority = v_ring.priority;
            end if;
            -- By the age of its jobs, a tenant's flood would hold up the other queue. By the age of its turns, a flood
            -- in that queue would hold up the tenants.
            if v_first.heads[1] between v_head and v_ring.head then
                if (select l.queue_id from pgbaton.lane as l where l.id = v_ring.id)
                    <> (select l.queue_id from pgbaton.lane as l where l.id = v_first.lane_ids[1])
                then
                    v_head := case when pgbaton._ring_goes_next(worker_id) then v_head else v_ring.head end;
                end if;
            end if;
        end if;
    end if;

    if v_first.lane_ids is not null and (v_first.heads[1] > v_head) is not true then
        v_picked := pgbaton._pick_from_lanes(v_lanes, limited_ids, batch_size, free, worker_id);
        cut_spans := case when (v_picked.cut_span).lo is not null then array[v_picked.cut_span] end;
        passed := passed || case when v_picked.jobs < batch_size then v_lanes.lane_ids end;
    elsif v_ring.id is not null then
        v_picked := pgbaton._pick_from_ring(
            v_ring.id, v_ring.is_plain, v_ring.lane_ids, limited_ids, batch_size, free, worker_id, tags, passed
        );
        cut_spans := v_picked.cut_spans;
        turns := v_picked.turns;
        passed := case when not lanes.lane_ids <@ v_picked.passed then v_picked.passed end;
    else
        jobs := 0;
        passed := null;
        return;
    end if;
    plain_last_ids := v_picked.plain_last_ids;
    mergeable_ids := v_picked.mergeable_ids;
    keyed_first_ids := v_picked.keyed_first_ids;
    jobs := v_picked.jobs;
    has_repeated_key := v_picked.has_repeated_key;
    permits := v_picked.permits;
end;
$$;
