-- Makes delayed jobs with a run_at between due_from and at claimable, at the end of their lane, and returns their
-- number. Skips locked spans. only_lo restricts it to one span. If the oldest max_spans spans are not all, it also
-- takes some of the other tenants and queues.
create or replace function pgbaton._make_due(
    due_from timestamptz, at timestamptz, max_spans integer, only_lo bigint default null
)
returns bigint
language plpgsql volatile
as $$
declare
    v_sleeper_floor constant bigint := pgbaton._floor_for_waking();
    v_los bigint[];
    v_positions bigint[];
    v_queue_ids integer[];
    v_plain_los bigint[];
    v_ordered_los bigint[];
    v_count bigint := 0;
    v_lane_ids integer[];
    v_waiting_queue_ids integer[];
    v_waiting_keys text[];
begin
    with oldest as materialized (
        select s.lo, s.queue_id, s.lane_id, s.run_at
        from only pgbaton.span as s
        where not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
            and s.run_at >= due_from and s.run_at <= at
            and (only_lo is null or s.lo = only_lo)
        order by s.run_at
        limit max_spans
        for update skip locked
    ), due as (
        select o.lo, o.queue_id from oldest as o
        union all
        select n.lo, n.queue_id from (
            select
                array_agg(o.lo) as los, max(o.run_at) as ends_at,
                mode() within group (
                    order by case when pgbaton._is_tenant_lane(o.lane_id) then o.lane_id else o.queue_id end
                ) as served_id
            from oldest as o
            having only_lo is null and count(*) = max_spans
        ) as f
        cross join lateral pgbaton._share_due_spans(f.served_id, f.ends_at, at, least(max_spans, 200)) as n
        where n.lo <> all (f.los)
    ), positions as materialized (
        select d.lo, d.queue_id, nextval('pgbaton.position_seq') as position from due as d
    )
    select array_agg(t.lo order by t.lo), array_agg(t.position order by t.lo), array_agg(t.queue_id order by t.lo)
    into v_los, v_positions, v_queue_ids
    from positions as t;
    if v_los is null then
        return 0;
    end if;
    -- A new statement, because set_fifo_mode may have committed between the previous one's snapshot and its locks.
    select array_agg(d.lo) filter (where q.is_plain), array_agg(d.lo) filter (where not q.is_plain)
    into v_plain_los, v_ordered_los
    from unnest(v_los, v_queue_ids) as d (lo, queue_id)
    cross join lateral (
        select n.policy = 'standard' as is_plain from pgbaton.queue as n where n.id = d.queue_id offset 0
    ) as q;

    if v_plain_los is not null then
        with removed as (
            delete from only pgbaton.span as s where s.lo = any (v_plain_los) returning s.*
        ), made_due as (
            insert into pgbaton.ready_span (
                lo, hi, position, lease_token, claimed_at, started_at, run_at, changed_at, day, queue_id, lane_id,
                state, attempt, extra_attempts, ready, singleton_key, worker_id
            )
            select
                -- v_los is sorted, so width_bucket finds the index of lo by binary search.
                s.lo, s.hi, v_positions[width_bucket(s.lo, v_los)] + (s.hi - s.lo), s.lease_token, s.claimed_at,
                s.started_at, s.run_at, s.changed_at, s.day, s.queue_id, s.lane_id, s.state, s.attempt,
                s.extra_attempts, true, s.singleton_key, s.worker_id
            from removed as s
            returning hi - lo + 1 as jobs, lane_id
        )
        select coalesce(sum(m.jobs), 0), array_agg(distinct m.lane_id) into v_count, v_lane_ids from made_due as m;
    end if;
    if v_ordered_los is not null then
        with made_due as (
            update only pgbaton.span as s
            set (ready, position, state, key_position, lease_token) = (
                select
                    t.is_ready, t.position, case when t.is_ready then s.state else 'waiting' end,
                    case when t.is_ready then s.key_position else t.position end,
                    case when t.is_ready then s.lease_token end
                from (
                    select
                        v_positions[width_bucket(s.lo, v_los)] + (s.hi - s.lo) as position,
                        -- A singleton or stately job without the baton must first wait for its key.
                        s.policy is null or s.policy not in ('singleton', 'stately')
                            or s.held_key is not null as is_ready
                    offset 0
                ) as t
            )
            -- Not a join: if statistics show an empty table, it would read the whole index, dead entries included.
            where s.lo = any (v_ordered_los)
            returning s.hi - s.lo + 1 as jobs, s.lane_id, s.ready, s.state, s.queue_id, s.singleton_key
        )
        select
            v_count + coalesce(sum(m.jobs), 0), v_lane_ids || array_agg(distinct m.lane_id) filter (where m.ready),
            array_agg(m.queue_id) filter (where m.state = 'waiting'),
            array_agg(m.singleton_key) filter (where m.state = 'waiting')
        into v_count, v_lane_ids, v_waiting_queue_ids, v_waiting_keys
        from made_due as m;
        perform pgbaton._add_key_events(v_waiting_queue_ids, v_waiting_keys);
    end if;
    if pgbaton._has_tenant_lanes(v_lane_ids) then
        perform pgbaton._add_turns(v_lane_ids);
    end if;
    if v_lane_ids is not null and exists (select from pgbaton.sleeper as s where s.id >= v_sleeper_floor) then
        perform pgbaton._wake_lanes(v_lane_ids, jobs => v_count, may_announce => true);
    end if;
    return v_count;
end;
$$;
