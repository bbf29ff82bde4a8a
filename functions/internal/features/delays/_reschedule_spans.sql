-- Reinserts detached, unleased spans with a new run_at. A job that becomes claimable goes to the end of its lane, like
-- any job that becomes due. Positions within a key do not change. run_ats: a time for each span instead.
create or replace function pgbaton._reschedule_spans(
    spans pgbaton.span[], run_at timestamptz, run_ats timestamptz[] default null
)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_spans pgbaton.span[];
    v_ready_lanes integer[];
    v_later_lanes integer[];
    v_ready_jobs bigint;
    v_leaving pgbaton.span[];  -- as they were when they held a baton that they give up
begin
    v_spans := array(
        select pgbaton._make_span(
            lo => s.lo, hi => s.hi,
            lane_position => case
                when m.is_ready and not s.ready then nextval('pgbaton.position_seq') + s.hi - s.lo else s.position
            end,
            key_position => s.key_position, lease_token => s.lease_token, lease_until => null,
            claimed_at => s.claimed_at, started_at => s.started_at,
            run_at => case when s.ready and m.is_ready then s.run_at else t.run_at end,
            changed_at => s.changed_at, day => s.day, queue_id => s.queue_id, lane_id => s.lane_id, state => m.state,
            attempt => s.attempt, extra_attempts => s.extra_attempts,
            slot => pgbaton._slot(s.policy, m.state, s.claimed_at, s.attempt, m.held_key, s.lo), ready => m.is_ready,
            singleton_key => s.singleton_key, held_key => m.held_key, worker_id => s.worker_id, policy => s.policy
        )
        from unnest(spans) with ordinality as s
        cross join lateral (select coalesce(run_ats[s.ordinality], _reschedule_spans.run_at)) as t (run_at)
        cross join lateral (
            select
                case
                    when l.leaves_key and s.state = 'waiting' and s.claimed_at is null then 'pending'
                    when l.leaves_key and s.state = 'waiting' then 'retry'
                    else s.state
                end as state,
                case when not l.leaves_key then s.held_key end as held_key,
                -- A singleton or stately job without the baton must first wait for its key: see _make_due.
                t.run_at <= v_now and s.state <> 'waiting'
                and (s.held_key is not null or s.policy is null or s.policy not in ('singleton', 'stately')) as is_ready
            -- Only a FIFO job keeps its baton, or its position in the key, while it is delayed.
            from (select t.run_at > v_now and s.policy in ('singleton', 'stately') is true as leaves_key) as l
            offset 0
        ) as m
    );
    perform pgbaton._insert_spans(v_spans);
    select
        array_agg(distinct b.lane_id) filter (where b.ready),
        array_agg(distinct b.lane_id) filter (where not b.ready and b.state <> 'waiting'),
        sum(b.hi - b.lo + 1) filter (where b.ready), min(b.run_at) filter (where not b.ready and b.state <> 'waiting'),
        array_agg(spans[b.ordinality]) filter (where b.held_key is null and (spans[b.ordinality]).held_key is not null)
    into v_ready_lanes, v_later_lanes, v_ready_jobs, run_at, v_leaving
    from unnest(v_spans) with ordinality as b;
    if v_leaving is not null then
        perform pgbaton._pass_batons_of(v_leaving);
    end if;
    if v_ready_lanes is not null then
        perform pgbaton._wake_lanes(v_ready_lanes, jobs => v_ready_jobs, may_announce => true);
    end if;
    if v_later_lanes is not null then
        perform pgbaton._wake_lanes(v_later_lanes, run_at);
    end if;
end;
$$;
