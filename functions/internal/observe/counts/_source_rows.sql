-- The attempts of one source that ended from since to just before until, by one index scan. The sources are "history"
-- (id: one of _history_groups), "failed" (of all queues) and "lost" (id: a queue). Must stay inlinable.
create or replace function pgbaton._source_rows(source text, id integer, since timestamptz, until timestamptz)
returns table (
    lo bigint, hi bigint, outcome text, attempt integer, worker_id text, run_at timestamptz, claimed_at timestamptz,
    ended_at timestamptz
)
language sql stable
as $$
    select
        h.lo, h.hi, case h.state when 'completed' then 'completed' else 'ended' end, h.attempt, h.worker_id, h.run_at,
        h.claimed_at, h.finished_at
    from pgbaton._history_of_group(id, since, until) as h
    where source = 'history'
    union all
    select e.job_id, e.job_id, 'failed', e.attempt, e.worker_id, null, e.claimed_at, e.failed_at
    from pgbaton.job_error as e
    where source = 'failed' and e.failed_at >= since and e.failed_at < until
    union all
    select a.job_id, a.job_id, 'lost', a.attempt, a.worker_id, null, a.claimed_at, a.lost_at
    from pgbaton.lost_attempt as a
    where source = 'lost' and a.queue_id = id and a.lost_at >= since and a.lost_at < until
$$;
