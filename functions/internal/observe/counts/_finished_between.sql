-- The finished and the failed spans between two offsets of ended_jobs_offset: those written by transactions from the
-- first offset's xid up to, but excluding, the second's. A span is before an offset only if it also finished no later
-- than the offset's finished_at. Must stay inlinable.
create or replace function pgbaton._finished_between(after jsonb, until jsonb)
returns table (
    lo bigint, hi bigint, queue_id integer, lane_id integer, state pgbaton.job_state, resolution text,
    attempt integer, run_at timestamptz, claimed_at timestamptz, started_at timestamptz, ended_at timestamptz,
    worker_id text
)
language sql stable
as $$
    select
        e.lo, e.hi, e.queue_id, e.lane_id, e.state, e.resolution, e.attempt, e.run_at, e.claimed_at,
        e.started_at, e.ended_at, e.worker_id
    from (
        -- A row with an xid of first_xid or later was written after the offset's time, less an hour in case the clock
        -- was set back. An older row that seems to have such an xid has an xmin that wrapped around.
        select
            (after ->> 'xid')::bigint as first_xid,
            coalesce(to_timestamp((after ->> 'at')::numeric / 1000000 - 3600), '-infinity') as first_at,
            (until ->> 'xid')::bigint as end_xid,
            to_timestamp((until ->> 'at')::numeric / 1000000 - 3600) as end_at,
            -- A row with an earlier xid that finished after this time has an xid that was lost in a crash or failover
            -- and assigned again.
            timestamptz 'epoch' + (after ->> 'finished_at')::bigint * interval '1 microsecond' as read_until,
            timestamptz 'epoch' + (until ->> 'finished_at')::bigint * interval '1 microsecond' as last_at,
            pgbaton._next_xid() as next_xid
        offset 0
    ) as b
    cross join lateral (
        select
            h.lo, h.hi, h.queue_id, h.lane_id, h.state, h.resolution, h.attempt, h.run_at, h.claimed_at,
            h.started_at, h.finished_at as ended_at, h.worker_id,
            coalesce(h.first_xid::text::bigint, pgbaton._full_xid(h.xmin, b.next_xid)) as xid
        from pgbaton.job_history as h
        where h.finished_at >= b.first_at
        union all
        -- The xid comes from job_error, because the span can be rewritten while the job stays failed.
        select
            s.lo, s.hi, s.queue_id, s.lane_id, s.state, null, s.attempt, s.run_at, s.claimed_at,
            s.started_at, s.changed_at, s.worker_id,
            coalesce(f.first_xid::text::bigint, pgbaton._full_xid(f.xmin, b.next_xid))
        from pgbaton.queue as q
        -- Each queue's latest failures are one range of span_due_idx.
        cross join lateral (
            select n.* from only pgbaton.span as n
            where n.queue_id = q.id and n.state = 'failed' and not n.ready and n.run_at is null
                and n.changed_at >= b.first_at
            offset 0
        ) as s
        cross join lateral (
            select n.first_xid, n.xmin from pgbaton.job_error as n
            where n.job_id = s.lo and n.attempt = s.attempt and n.failed_at = s.changed_at
            offset 0
        ) as f
    ) as e
    where (b.first_xid is null or e.xid >= b.first_xid or e.ended_at > b.read_until)
        and (b.last_at is null or e.ended_at <= b.last_at)
        and (e.xid < b.end_xid or coalesce(e.ended_at < b.end_at, false))
$$;
