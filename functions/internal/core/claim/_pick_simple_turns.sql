-- Serves the first turns of a ring in one statement, for _pick_from_rings, which explains the arguments and results.
-- Only for a queue without limits or cohorts, and a worker that requires no tags. Skips locked turns, and stops before
-- a joint turn, a tenant that is paused or has several lanes, and a share that needs _pick_from_lanes.
-- share: the most jobs of a turn. lane_ids and tenants: those served. first_place: the position of the first turn.
create or replace function pgbaton._pick_simple_turns(
    queue_id integer, priority integer, ring_ids integer[], ring_id integer, is_plain boolean, share bigint,
    batch_size integer, inout passed integer[], out plain_last_ids bigint[], out mergeable_ids bigint[],
    out cut_spans pgbaton.span[], out keyed_first_ids bigint[], out jobs bigint, out has_repeated_key boolean,
    out turns pgbaton.taken_turn[], out lane_ids integer[], out tenants text[], out first_place bigint
)
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_may_pause constant boolean := pgbaton._has_timed_pauses_or_tenant_limits();
    v_step constant bigint := 1024 * least(share, 16);  -- the same as in _pick_from_lanes
    v_turn record;
    v_cut pgbaton.span;
    v_keys text[];
begin
    jobs := 0;
    tenants := '{}';
    -- Each step of the recursion is a turn. It knows how many jobs are still missing, so it locks no more than those.
    for v_turn in
        with recursive served (
            place, missing, lane_ids, lane_id, tenant, watermark, start, head, jobs, is_short, spare, last_size,
            mergeable_ids, other_ids, keys
        ) as (
            select
                s.start - 1, batch_size::bigint, '{}'::integer[], 0, '' collate "C", 0::bigint, 0::bigint, 0::bigint,
                0::bigint, false, 0::bigint, 0, '{}'::bigint[], '{}'::bigint[], '{}'::text[]
            from pgbaton._ring_start(ring_id) as s
            union all
            select
                t.position, b.missing - least(p.jobs, l.wanted), b.lane_ids || l.id, l.id, l.tenant, h.watermark,
                h.start, p.head, least(p.jobs, l.wanted), p.jobs < l.wanted, p.jobs - l.wanted, p.last_size,
                p.mergeable_ids, p.other_ids, p.keys
            from served as b
            cross join lateral (
                select n.position, n.lane_id from pgbaton.turn as n
                where n.ring_id = _pick_simple_turns.ring_id and n.position > b.place and n.position < coalesce((
                    select j.position from pgbaton._joint_turns(queue_id, priority) as j
                    where j.ring_ids && _pick_simple_turns.ring_ids
                    limit 1
                ), 9223372036854775807) and n.lane_id <> all (passed) and n.lane_id <> all (b.lane_ids)
                order by n.ring_id, n.position
                limit 1
                for update skip locked
            ) as t
            cross join lateral (
                select n.id, n.tenant, least(share, b.missing) as wanted from pgbaton.lane as n
                where n.id = t.lane_id and not exists (
                    select from pgbaton.lane as o
                    where o.queue_id = n.queue_id and o.tenant = n.tenant and o.priority = n.priority and o.id <> n.id
                    offset 0
                ) and not (v_may_pause and exists (select from pgbaton._paused_until(n.queue_id, n.tenant, v_now)))
                offset 0
            ) as l
            -- How many spans hold the wanted jobs. Only those of a standard queue are expected to have several.
            cross join lateral (
                select n.watermark, n.start, coalesce(c.head, n.start) as head, coalesce(c.spans, l.wanted) as spans
                from pgbaton._tenant_lane_head(l.id, v_event_floor) as n
                left join lateral (
                    select r.head, r.spans from (
                        select
                            min(s.position) over w as head, row_number() over w as spans,
                            sum((s.hi - s.lo + 1)::integer) over w as total
                        from pgbaton.ready_span as s
                        where is_plain and s.lane_id = l.id and s.position >= n.start
                        window w as (order by s.lane_id, s.position rows unbounded preceding)
                    ) as r
                    where r.total >= l.wanted
                    limit 1
                ) as c on true
                offset 0
            ) as h
            cross join lateral (
                select
                    count(*) as spans, coalesce(sum(s.size), 0) as jobs, min(s.position) as head,
                    (array_agg(s.size))[count(*)] as last_size, bool_or(s.state = 'unknown_retry') as may_be_isolated,
                    array_agg(s.hi) filter (where s.is_mergeable) as mergeable_ids,
                    array_agg(s.hi) filter (where not s.is_mergeable) as other_ids,
                    array_agg(s.held_key) filter (where s.held_key is not null) as keys
                from (
                    select * from (
                        select
                            n.hi, (n.hi - n.lo + 1)::integer as size, n.position, n.state, n.held_key,
                            n.hi = n.lo and num_nonnulls(n.singleton_key, n.claimed_at, n.run_at) = 0 as is_mergeable
                        from pgbaton.ready_span as n
                        where is_plain and n.lane_id = l.id and n.position >= h.head
                        order by n.lane_id, n.position
                        limit h.spans
                        for update skip locked
                    ) as plain
                    union all
                    select * from (
                        select n.hi, (n.hi - n.lo + 1)::integer, n.position, n.state, n.held_key, false
                        from only pgbaton.span as n
                        where not is_plain and n.lane_id = l.id and n.ready and n.position >= h.head
                        order by n.lane_id, n.position
                        limit h.spans
                        for update skip locked
                    ) as keyed
                ) as s
            ) as p
            where b.missing > 0 and cardinality(b.lane_ids) < 999 and p.may_be_isolated is not true and case
                when not is_plain then p.jobs = p.spans
                -- The spans that it locked are not those that it counted, if another claim holds some.
                when p.jobs < l.wanted then p.spans < h.spans
                else p.jobs - p.last_size < l.wanted
            end
        )
        select s.* from served as s offset 1
    loop
        first_place := coalesce(first_place, v_turn.place);
        lane_ids := v_turn.lane_ids;
        tenants := array_append(tenants, v_turn.tenant);
        jobs := jobs + v_turn.jobs;
        turns := array_append(
            turns, row(ring_id, v_turn.lane_id, v_turn.jobs, true, v_turn.is_short, null)::pgbaton.taken_turn
        );
        if v_turn.is_short then
            passed := array_append(passed, v_turn.lane_id);
        elsif v_turn.spare > 0 then  -- the last span has more jobs than are needed
            update pgbaton.ready_span as s set lo = s.hi - v_turn.spare + 1
            where s.hi = v_turn.other_ids[cardinality(v_turn.other_ids)]
            returning s.* into v_cut;
            v_turn.other_ids := trim_array(v_turn.other_ids, 1);
            v_cut.lo := v_cut.hi - v_turn.last_size + 1;
            v_cut.hi := v_cut.hi - v_turn.spare;
            v_cut.position := v_cut.position - v_turn.spare;
            cut_spans := array_append(cut_spans, v_cut);
        end if;
        if is_plain then
            mergeable_ids := mergeable_ids || v_turn.mergeable_ids;
            plain_last_ids := plain_last_ids || nullif(v_turn.other_ids, '{}');
        else
            keyed_first_ids := keyed_first_ids || v_turn.other_ids;
            v_keys := v_keys || v_turn.keys;
        end if;
        -- As in _pick_for_tenant.
        if v_turn.start < v_turn.watermark or v_turn.head >= v_turn.watermark + v_step and random() * 128 < v_turn.jobs
        then
            perform pgbaton._advance_watermark(v_turn.lane_id, is_plain, v_turn.start, v_step / 2);
        end if;
    end loop;
    if cardinality(v_keys) > 1 then
        has_repeated_key := cardinality(v_keys) > cardinality(array(select distinct unnest(v_keys)));
    end if;
end;
$$;
