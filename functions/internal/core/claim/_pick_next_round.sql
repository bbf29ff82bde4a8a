-- One round of a claim whose lanes include rings. It serves the group of rings or the ordinary lanes that come first by
-- priority and position. Rings whose jobs are older but whose turns are newer alternate with the lanes of other queues.
-- If a group leaves room in the batch, the round goes on to those of other queues, so that one lease covers all.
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
    v_groups cursor for
        select g.*, t.* from pgbaton._ring_groups(lanes.lane_ids) as g
        cross join lateral (
            select
                min(n.place) as head, bool_or(n.ring_id is null) as has_joint_turns,
                coalesce(array_agg(n.ring_id) filter (where n.ring_id is not null), '{}') as open_ids
            from pgbaton._next_turns(g.queue_id, g.priority, g.ring_ids, g.ring_ids, tags, passed, 0, 1) as n
            where not g.ring_ids <@ passed
        ) as t
        where t.head is not null
        order by g.priority desc, t.head;
    v_rings record;
    v_priority integer;
    v_lanes pgbaton.lanes;
    v_first pgbaton.lanes;
    v_event_floor bigint;
    v_head bigint;
    v_tenants integer;
    v_picked record;
begin
    passed := coalesce(passed, '{}');
    open v_groups;
    fetch v_groups into v_rings;
    if pgbaton._has_common_lanes(lanes.lane_ids) then
        select array_agg(l.id), array_agg(l.priority), array_agg(l.is_plain), array_agg(l.watermark), array_agg(l.start)
        into v_lanes.lane_ids, v_lanes.priorities, v_lanes.are_plain, v_lanes.watermarks, v_lanes.starts
        from unnest(lanes.lane_ids, lanes.priorities, lanes.are_plain, lanes.watermarks, lanes.starts)
            as l (id, priority, is_plain, watermark, start)
        where pgbaton._is_common_lane(l.id) and l.id <> all (passed) and (l.priority < v_rings.priority) is not true;
        v_first := pgbaton._lane_heads(v_lanes, 1);
        if v_first.priorities[1] = v_rings.priority then
            -- Against jobs without a tenant, rings are as old as the jobs of their next turns. One older job decides.
            v_head := v_rings.head;
            if v_first.heads[1] < v_head then
                v_event_floor := pgbaton._event_floor();
                v_head := least(v_head, (
                    select h.head from pgbaton._ring_groups(lanes.lane_ids) as g
                    cross join lateral (
                        select n.lane_id
                        from pgbaton._next_turns(g.queue_id, g.priority, '{}', g.ring_ids, tags, passed, 0, 8) as n
                        union all
                        select l.lane_id from (
                            select n from pgbaton._joint_turns(g.queue_id, g.priority) as n
                            where n.ring_ids && g.ring_ids and not n.lane_ids <@ passed
                            limit 8
                        ) as j (turn)
                        cross join lateral pgbaton._joint_lanes(j.turn, g.ring_ids, tags) as l
                    ) as t
                    cross join lateral pgbaton._tenant_lane_head(t.lane_id, v_event_floor) as h
                    where g.priority = v_rings.priority and not g.ring_ids <@ passed and t.lane_id <> all (passed)
                        and h.head <= v_first.heads[1]
                    limit 1
                ));
            end if;
            -- By the age of its jobs, a tenant's flood would hold up the other queue. By the age of its turns, a flood
            -- in that queue would hold up the tenants.
            if v_first.heads[1] between v_head and v_rings.head then
                if v_rings.queue_id <> (select l.queue_id from pgbaton.lane as l where l.id = v_first.lane_ids[1]) then
                    v_head := case when pgbaton._ring_goes_next(worker_id) then v_head else v_rings.head end;
                end if;
            end if;
        end if;
    end if;

    if v_first.lane_ids is not null and (v_first.heads[1] > v_head) is not true then
        close v_groups;
        v_picked := pgbaton._pick_from_lanes(v_lanes, limited_ids, batch_size, free, worker_id);
        plain_last_ids := v_picked.plain_last_ids;
        mergeable_ids := v_picked.mergeable_ids;
        cut_spans := case when (v_picked.cut_span).lo is not null then array[v_picked.cut_span] end;
        keyed_first_ids := v_picked.keyed_first_ids;
        jobs := v_picked.jobs;
        has_repeated_key := v_picked.has_repeated_key;
        permits := v_picked.permits;
        passed := passed || case when jobs < batch_size then v_lanes.lane_ids end;
        return;
    end if;

    jobs := 0;
    v_priority := v_rings.priority;
    -- One priority only, so that no tenant is served twice: its limits count the picked jobs only after the lease.
    while v_rings.priority = v_priority loop
        -- A batch is shared by up to eight tenants, and by more only if these have too few jobs.
        if v_rings.has_joint_turns or cardinality(v_rings.open_ids) > 1 then
            v_tenants := pgbaton._count_tenants(array(select n.lane_id from pgbaton._next_turns(
                v_rings.queue_id, v_rings.priority, v_rings.ring_ids, v_rings.open_ids, tags, passed, 0, 8
            ) as n));
        else
            select count(*) into v_tenants from (
                select from pgbaton._ring_turns(v_rings.open_ids[1], tags) as t where t.lane_id <> all (passed) limit 8
            ) as n;
        end if;
        v_picked := pgbaton._pick_from_rings(
            v_rings.queue_id, v_rings.priority, v_rings.ring_ids, v_rings.open_ids,
            lanes.are_plain[array_position(lanes.lane_ids, v_rings.ring_ids[1])],
            greatest(v_tenants, 1),  -- another claim may have taken the turns since they were first read
            limited_ids, (batch_size - jobs)::integer, free, worker_id, tags, passed
        );
        plain_last_ids := plain_last_ids || v_picked.plain_last_ids;
        mergeable_ids := mergeable_ids || v_picked.mergeable_ids;
        cut_spans := cut_spans || v_picked.cut_spans;
        keyed_first_ids := keyed_first_ids || v_picked.keyed_first_ids;
        jobs := jobs + v_picked.jobs;
        has_repeated_key := has_repeated_key or v_picked.has_repeated_key;
        permits := v_picked.permits;
        turns := turns || v_picked.turns;
        passed := v_picked.passed;
        -- Jobs without a tenant may come next. Permits and cohorts are known to the next pick only after the lease.
        exit when jobs = batch_size or v_first.lane_ids is not null or free is not null or permits is not null
            or jobs > 0 and pgbaton._has_cohorts();
        fetch v_groups into v_rings;
    end loop;
    close v_groups;
    if v_priority is null or lanes.lane_ids <@ passed then
        passed := null;
    end if;
end;
$$;
