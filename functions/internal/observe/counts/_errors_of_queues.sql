-- Up to max_rows attempts of each of these queues that failed from since to just before until. They are found through
-- the queue's own jobs, so other queues do not hide them. Reads what _retried_spans reads and, of each queue, up to
-- max_spans each of the dead letters and history rows since then, and max_rows errors of those jobs.
create or replace function pgbaton._errors_of_queues(
    queue_ids integer[], since timestamptz, until timestamptz, max_spans integer, max_rows integer
)
returns table (
    queue_id integer, job_id bigint, attempt integer, worker_id text, claimed_at timestamptz, failed_at timestamptz
)
language plpgsql stable
as $$
begin
    return query
    with spans as (
        select s.queue_id, s.lo, s.hi from pgbaton._retried_spans(queue_ids, max_spans) as s
        where (s.changed_at < since) is not true
        union all
        select q.id, s.lo, s.hi
        from unnest(queue_ids) as q (id)
        cross join lateral (
            select n.lo, n.hi from only pgbaton.span as n
            where n.queue_id = q.id and n.state = 'failed' and not n.ready and n.run_at is null
                and n.changed_at >= since
            order by n.run_at, n.queue_id, n.changed_at
            limit max_spans
        ) as s
        union all
        select q.id, s.lo, s.hi
        from unnest(queue_ids) as q (id)
        cross join lateral (
            select h.*
            from pgbaton._history_groups(array[q.id]) as l
            cross join lateral (
                select n.lo, n.hi, n.state, n.attempt from pgbaton._history_of_group(l.id, since, 'infinity') as n
                offset 0
            ) as h
            limit max_spans
        ) as s
        where s.attempt > (s.state = 'completed')::integer
    )
    select q.queue_id, f.*
    from (select s.queue_id, array_agg(s.lo) as los, array_agg(s.hi) as his from spans as s group by s.queue_id) as q
    cross join lateral (
        select e.*
        from unnest(q.los, q.his) as s (lo, hi)
        cross join lateral (
            select n.job_id, n.attempt, n.worker_id, n.claimed_at, n.failed_at from pgbaton.job_error as n
            where n.job_id between s.lo and s.hi
            offset 0
        ) as e
        limit max_rows
    ) as f
    where f.failed_at >= since and f.failed_at < until;
end;
$$;
