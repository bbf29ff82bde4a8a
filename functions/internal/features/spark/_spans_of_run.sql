-- The live and finished spans of a run's jobs, clipped to the run's ids. Reads the rows of enqueue_range that start
-- between first_id and last_id. queue_ids: the caller's queues, null for all. Must stay inlinable.
create or replace function pgbaton._spans_of_run(run_id text, queue_ids integer[], first_id bigint, last_id bigint)
returns table (
    queue_id integer, part integer, lo bigint, hi bigint, state pgbaton.job_state, resolution text,
    attempt integer, claimed_at timestamptz, ended_at timestamptz, lane_id integer
)
language sql stable
as $$
    select
        g.queue_id, g.part, greatest(s.lo, r.lo), least(s.hi, r.hi), s.state, s.resolution, s.attempt,
        s.claimed_at, s.ended_at, s.lane_id
    from pgbaton.enqueue_range as g
    cross join lateral unnest(g.los, g.his) as r (lo, hi)
    cross join lateral (
        select
            n.lo, n.hi, n.state, null::text as resolution, n.attempt, n.claimed_at,
            case when n.state = 'failed' then n.changed_at end as ended_at, n.lane_id
        from pgbaton.span as n
        where pgbaton._overlaps(n.lo, n.hi, r.lo, r.hi)
        union all
        select n.lo, n.hi, n.state, n.resolution, n.attempt, n.claimed_at, n.finished_at, n.lane_id
        from pgbaton.job_history as n
        where pgbaton._overlaps(n.lo, n.hi, r.lo, r.hi)
        offset 0
    ) as s
    where g.run_id = _spans_of_run.run_id and g.lo between first_id and last_id
        and (queue_ids is null or g.queue_id = any (queue_ids))
$$;
