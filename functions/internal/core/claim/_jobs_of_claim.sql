-- The jobs of leased or reserved spans as a claim returns them, in the order of the spans. Leaves out jobs that had
-- expired when they were claimed, or whose payload cannot be delivered; a claim passes its spans to _end_undelivered if
-- any are missing. Must stay inlinable.
create or replace function pgbaton._jobs_of_claim(spans pgbaton.span[])
returns table (
    id bigint, queue text, job_type text, tags text[], priority integer, singleton_key text, attempt integer,
    max_attempts integer, payload jsonb, created_at timestamptz, run_at timestamptz, claimed_at timestamptz,
    lease_until timestamptz, lease_token bigint, headers jsonb, is_exclusive boolean, is_reserved boolean
)
language sql stable
as $$
    select
        j.id, q.name, l.job_type, l.tags, l.priority, s.singleton_key, s.attempt,
        pgbaton._max_attempts(j.options, q.max_attempts, s.extra_attempts),
        j.payload, j.created_at, s.run_at, s.claimed_at, s.lease_until, s.lease_token, (j.options).headers,
        coalesce(s.slot = 0 and s.policy is distinct from 'short', s.state = 'waiting'), s.state = 'waiting'
    from unnest(spans) as s
    -- Lateral lookups keep the order of the spans, and use the indexes whatever the statistics say.
    cross join lateral (
        select n.job_type, n.tags, n.priority from pgbaton.lane as n where n.id = s.lane_id offset 0
    ) as l
    cross join lateral (select n.name, n.max_attempts from pgbaton.queue as n where n.id = s.queue_id offset 0) as q
    cross join lateral (
        select k.id, k.options, k.payload, k.created_at
        from pgbaton.job as k
        where k.id between s.lo and s.hi and pgbaton._is_deliverable(k.payload)
            and (k.expires_at is null or k.expires_at > s.claimed_at)
        order by k.id
        offset 0
    ) as j
$$;
