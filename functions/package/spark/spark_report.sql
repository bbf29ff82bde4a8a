-- The progress of one of the caller's runs, with a row for each queue that received its jobs. The earlier jobs that
-- duplicate rows stand for count as its own, and as gone if the caller may not read them. Reads the jobs of the run
-- that still exist.
-- Raises 42704 (no such run), PB009 (another role enqueued it, and you may not monitor its queue), 22004 or 22023.
create or replace function pgbaton.spark_report(run_id text)
returns setof pgbaton.run_report
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._require_run(run_id);
begin
    perform pgbaton._require_own_jobs(run_id, v_queue_ids, 0, 9223372036854775807);
    return query
    with duplicates as materialized (
        select distinct n.queue_id, d.id, d.state, d.claimed_at, d.ended_at
        from pgbaton._run_duplicates(run_id, v_queue_ids, 0, 9223372036854775807) as d
        cross join lateral (
            select o.queue_id from pgbaton.enqueue_duplicate as o
            where o.run_id = spark_report.run_id and o.job_id = d.id
            limit 1
        ) as n
    ), enqueued as materialized (
        select j.queue_id, sum(j.jobs)::bigint as jobs
        from (
            select g.queue_id, g.jobs from pgbaton.enqueue_range as g
            where g.run_id = spark_report.run_id and (v_queue_ids is null or g.queue_id = any (v_queue_ids))
            union all
            select d.queue_id, 1 from duplicates as d
        ) as j
        group by j.queue_id
    ), spans as materialized (
        select s.*, s.hi - s.lo + 1 as jobs, pgbaton._run_class(s.state) as class
        from (
            select n.queue_id, n.lo, n.hi, n.state, n.claimed_at, n.ended_at
            from pgbaton._spans_of_run(run_id, v_queue_ids, 0, 9223372036854775807) as n
            union all
            select d.queue_id, d.id, d.id, d.state, d.claimed_at, d.ended_at from duplicates as d
            where d.state is not null
        ) as s
    ), counted as (
        select
            s.queue_id,
            sum(s.jobs)::bigint as jobs,
            coalesce(sum(s.jobs) filter (where s.class = 'waiting'), 0)::bigint as waiting,
            coalesce(sum(s.jobs) filter (where s.class = 'running'), 0)::bigint as running,
            coalesce(sum(s.jobs) filter (where s.class = 'failed'), 0)::bigint as failed,
            coalesce(sum(s.jobs) filter (where s.class = 'completed'), 0)::bigint as completed,
            coalesce(sum(s.jobs) filter (where s.class = 'stopped'), 0)::bigint as stopped
        from spans as s group by s.queue_id
    ), p95 as (
        -- Weighted by the jobs of each span: the shortest duration that covers 95% of them.
        select p.queue_id, min(p.duration) as duration
        from (
            select
                s.queue_id, s.ended_at - s.claimed_at as duration,
                sum(s.jobs) over (partition by s.queue_id order by s.ended_at - s.claimed_at) as reached,
                sum(s.jobs) over (partition by s.queue_id) as jobs
            from spans as s where s.class = 'completed' and s.claimed_at is not null
        ) as p
        where p.reached >= 0.95 * p.jobs
        group by p.queue_id
    ), errors as (
        select
            o.queue_id,
            jsonb_agg(
                jsonb_build_object('error', o.error, 'jobs', o.jobs) order by o.jobs desc, o.error
            ) as errors
        from (
            select
                s.queue_id, left(e.last_error, 200) as error, count(*) as jobs,
                row_number() over (partition by s.queue_id order by count(*) desc, left(e.last_error, 200)) as rank
            from spans as s
            cross join lateral generate_series(s.lo, s.hi) as i (id)
            left join lateral (
                select n.last_error from pgbaton.job_report as n where n.job_id = i.id offset 0
            ) as e on true
            where s.class = 'failed'
            group by 1, 2
        ) as o
        where o.rank <= 20
        group by o.queue_id
    )
    select
        q.name, e.jobs, coalesce(c.waiting, 0), coalesce(c.running, 0), coalesce(c.failed, 0),
        coalesce(c.completed, 0), coalesce(c.stopped, 0), e.jobs - coalesce(c.jobs, 0), t.duration,
        coalesce(o.errors, '[]')
    from enqueued as e
    left join lateral (select n.name from pgbaton.queue as n where n.id = e.queue_id offset 0) as q on true
    left join counted as c on c.queue_id = e.queue_id
    left join p95 as t on t.queue_id = e.queue_id
    left join errors as o on o.queue_id = e.queue_id
    order by q.name;
end;
$$;
