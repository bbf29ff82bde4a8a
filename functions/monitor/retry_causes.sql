-- Why attempts are failing: the jobs of a queue (null: of all) that wait for a retry or are running one because an
-- attempt failed, crashed or lost its lease, grouped by queue and by cause as in failure_causes, the most frequent
-- first. Jobs that were snoozed, released or retried by an operator do not count. Above 500 retries in a queue, or
-- behind 10,000 ready jobs, the counts are estimated from a random sample. Reads what estimate_live_stats reads, and
-- the latest 1,000 failed attempts. Raises PB001 or PB009.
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
    v_sample constant integer := 500;
begin
    return query
    with seen as (
        select
            s.queue_id, s.lo, s.state, s.attempt, s.extra_attempts, s.changed_at, s.run_at,
            (s.hi - s.lo + 1)::float8 as jobs
        from pgbaton._retried_spans(v_queue_ids, 10000) as s
        union all
        -- Finds a few retries at the end of a long backlog.
        select s.queue_id, s.lo, s.state, s.attempt, s.extra_attempts, s.changed_at, s.run_at, s.hi - s.lo + 1
        from (select n.job_id from pgbaton.job_error as n order by n.failed_at desc limit 1000) as e
        cross join lateral (
            select n.* from pgbaton.span as n where pgbaton._covers(n.lo, n.hi, e.job_id) order by n.lo desc limit 1
        ) as s
        union all
        select s.queue_id, s.lo, s.state, s.attempt, s.extra_attempts, s.changed_at, s.run_at, s.jobs
        from pgbaton._sampled_spans() as s
    ), retried as (
        -- A span that was found directly stands for itself, and the sampled pages stand for all others.
        select distinct on (s.lo) s.* from seen as s
        where (v_queue_ids is null or s.queue_id = any (v_queue_ids))
            and s.state in ('retry', 'unknown_retry', 'waiting', 'active') and s.attempt > (s.state = 'active')::integer
        order by s.lo, s.jobs
    ), shuffled as (
        select s.*, count(*) over alike as spans, row_number() over (alike order by hashint8(s.lo)) as turn
        from retried as s
        window alike as (partition by s.queue_id, s.jobs, s.extra_attempts is null)
    ), messages as materialized (
        -- Equal messages are grouped first, so that each is normalized once. A span stands for every v_sample-th one.
        select
            s.queue_id, e.message, sum(s.jobs * ((s.spans - s.turn) / v_sample + 1)) as jobs,
            max(e.failed_at) as last_at
        from shuffled as s
        cross join lateral pgbaton._retry_error(s.lo, s.state, s.attempt, s.extra_attempts, s.changed_at, s.run_at) as e
        where s.turn <= v_sample
        group by s.queue_id, e.message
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
