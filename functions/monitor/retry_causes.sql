-- Why attempts are failing: the jobs of a queue (null: of all) that wait for a retry or are running one, grouped by
-- queue and by cause as in failure_causes, the most frequent first. The counts are of a sample. Reads the latest 1,000
-- failed attempts, and up to 100 retries of each queue among the next 10,000 jobs to become due. Raises PB001 or PB009.
create or replace function pgbaton.retry_causes(queue text default null)
returns setof pgbaton.retry_cause
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
begin
    return query
    with retried as (
        select s.queue_id, e.job_id
        from (select n.job_id from pgbaton.job_error_default as n order by n.failed_at desc limit 1000) as e
        cross join lateral (
            select n.queue_id, n.state from pgbaton.span as n
            where pgbaton._covers(n.lo, n.hi, e.job_id)
            order by n.lo desc
            limit 1
        ) as s
        where s.state in ('retry', 'unknown_retry', 'active')
        union
        -- Finds a queue with long delays beside one that fails more often.
        select d.queue_id, unnest((array_agg(d.lo))[1:100])
        from (
            select n.queue_id, n.lo, n.state from only pgbaton.span as n
            where not n.ready and n.state in ('pending', 'retry', 'unknown_retry', 'failed') and n.run_at is not null
            order by n.run_at, n.queue_id
            limit 10000
        ) as d
        where d.state in ('retry', 'unknown_retry')
        group by d.queue_id
    ), messages as materialized (
        -- Equal messages are grouped first, so that each is normalized once.
        select j.queue_id, r.message, count(*) as jobs, max(r.last_retry_at) as last_at
        from retried as j
        cross join lateral (
            select substr(n.last_error, 1, 1000) as message, n.last_retry_at from pgbaton.job_report as n
            where n.job_id = j.job_id and n.last_retry_at is not null
            offset 0
        ) as r
        where v_queue_ids is null or j.queue_id = any (v_queue_ids)
        group by j.queue_id, r.message
    )
    select
        q.name, c.cause collate "default", sum(m.jobs)::bigint, max(m.last_at),
        (array_agg(m.message order by m.last_at desc, m.message))[1]
    from messages as m
    cross join lateral (select n.name from pgbaton.queue as n where n.id = m.queue_id offset 0) as q
    cross join lateral (select pgbaton._error_cause(m.message) as cause offset 0) as c
    group by q.name, c.cause
    order by 3 desc, q.name, c.cause;
end;
$$;
