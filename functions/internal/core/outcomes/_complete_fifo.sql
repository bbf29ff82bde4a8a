-- Fast path for running jobs of the first job's FIFO queue: one statement deletes them, writes their history and
-- promotes their successors. Returns the completed id ranges as spans with only lo, hi, day and state, or null if there
-- are none. lease_tokens has one token for all jobs, or one for each if job_ids is sorted. results is null, or parallel
-- to job_ids. The caller has ruled out a queue-restricted role and key batches.
create or replace function pgbaton._complete_fifo(job_ids bigint[], lease_tokens bigint[], results jsonb[] default null)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_sleeper_floor constant bigint := pgbaton._floor_for_waking();
    v_now constant timestamptz := pgbaton._now();
    v_has_one_token constant boolean := cardinality(lease_tokens) = 1;
    v_queue_id integer;
    v_done record;
begin
    if not pgbaton._is_read_committed() then
        return null;
    end if;
    -- The statement below may wait for a lock, and then works on an old snapshot. That is safe only where no job can
    -- come to stand in front of a waiting one.
    select q.id into v_queue_id from pgbaton.queue as q
    where q.id = (select s.queue_id from only pgbaton.span as s where s.lo = job_ids[1])
        and q.policy = 'fifo' and q.on_exhausted = 'block' and not q.is_reordered and not q.is_limited;
    if not found then
        return null;
    end if;
    with removed as (
        delete from only pgbaton.span as s
        where s.lo = any (job_ids) and s.state in ('active', 'cancelling') and s.held_key is not null
            and s.queue_id is not distinct from v_queue_id and s.lease_token is not distinct from
                lease_tokens[case when v_has_one_token then 1 else width_bucket(s.lo, job_ids) end]
        returning
            s.lo, s.key_position, s.claimed_at, s.started_at, s.run_at, s.day, s.lane_id, s.attempt, s.extra_attempts,
            s.worker_id, s.held_key
    ), history as (
        -- History has no keys, so consecutive jobs with the same values share a row. The ranges are shifted by
        -- one, so that the highest id does not overflow.
        insert into pgbaton.job_history as h (
            lo, hi, claimed_at, started_at, finished_at, run_at, day, queue_id, lane_id, state, attempt,
            extra_attempts, worker_id
        )
        select
            lower(g.ids) + 1, upper(g.ids), g.claimed_at, g.started_at, pgbaton._now(), g.run_at, g.day, v_queue_id,
            g.lane_id, 'completed', g.attempt, g.extra_attempts, g.worker_id
        from (
            select
                unnest(range_agg(int8range(r.lo - 1, r.lo))) as ids, r.claimed_at, r.started_at, r.run_at, r.day,
                r.lane_id, r.attempt, r.extra_attempts, r.worker_id
            from removed as r
            group by (r.lo - 1) / 64, 2, 3, 4, 5, 6, 7, 8, 9
        ) as g
        returning h.lo, h.hi, h.day
    ), successors as materialized (
        select r.held_key, r.key_position, r.lane_id, n.lo, l.address
        from removed as r
        left join lateral (
            select s.ctid, s.lo from only pgbaton.span as s
            where s.queue_id = v_queue_id and s.singleton_key = r.held_key and s.state = 'waiting'
                and s.key_position >= r.key_position
            order by s.queue_id, s.singleton_key, s.key_position
            limit 1
        ) as n on true
        -- A successor that is locked, has changed, has run before, is delayed or shares its span is left to _promote.
        left join lateral (
            select s.ctid as address from only pgbaton.span as s
            where s.ctid = n.ctid and s.hi = s.lo and s.claimed_at is null and (s.run_at > v_now) is not true
            for update skip locked
        ) as l on l.address = n.ctid
        order by n.lo
    ), promoted as (
        update only pgbaton.span as s
        set lease_token = null, state = 'pending', ready = true,
            changed_at = coalesce(s.changed_at, case when s.lane_id <> n.lane_id then v_now end),  -- as in _promote
            held_key = s.singleton_key, slot = pgbaton._slot(null, 'pending', null, 0, '', s.lo),
            position = nextval('pgbaton.position_seq')
        from successors as n
        where s.ctid = n.address
        returning s.lane_id
    )
    select
        array_agg(n.held_key) filter (where n.lo is null) as idle_keys,
        array_agg(n.held_key) filter (where n.lo is not null and n.address is null) as other_keys,
        array_agg(n.key_position) filter (where n.lo is not null and n.address is null) as other_positions,
        array_agg(n.lane_id) filter (where n.lo is not null and n.address is null) as other_lane_ids,
        array(select p.lane_id from promoted as p) as lane_ids,
        (
            select array_agg(pgbaton._make_span(lo => h.lo, hi => h.hi, day => h.day, state => 'active'))
            from history as h
        ) as spans
    into v_done
    from successors as n;

    if results is not null and v_done.spans is not null then
        perform pgbaton._store_results(v_done.spans, job_ids, results);
    end if;
    if pgbaton._keeps_answers(v_queue_id) then
        perform pgbaton._record_answers(array(select generate_series(s.lo, s.hi) from unnest(v_done.spans) as s));
    end if;
    if v_done.other_keys is not null then
        perform pgbaton._pass_batons(
            array_fill(v_queue_id, array[cardinality(v_done.other_keys)]), v_done.other_keys, v_done.other_positions,
            after_lane_ids => v_done.other_lane_ids
        );
    end if;
    if v_done.idle_keys is not null then
        perform pgbaton._recheck_idle_keys(
            array_fill(v_queue_id, array[cardinality(v_done.idle_keys)]), v_done.idle_keys
        );
    end if;
    if pgbaton._has_tenant_lanes(v_done.lane_ids) then
        perform pgbaton._add_turns(v_done.lane_ids);
    end if;
    if v_done.lane_ids <> '{}' and exists (select from pgbaton.sleeper as s where s.id >= v_sleeper_floor) then
        perform pgbaton._wake_lanes(v_done.lane_ids, may_announce => true);
    end if;
    if v_done.spans is not null and pgbaton._has_dependencies_or_limits() then
        perform pgbaton._notify_dependents(v_done.spans, true);
    end if;
    return v_done.spans;
end;
$$;
