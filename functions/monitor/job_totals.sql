-- Cumulative totals for each queue (or the named one), ordered by name: enqueued jobs, finished jobs by state, failed
-- attempts, lost leases, and histograms of run time, time until claimed, and how long failing jobs blocked their keys.
--
-- The totals never decrease, so they suit monitoring counters. They are computed from the retained history, and miss
-- jobs that retention or delete_jobs removed before they were counted. Lost leases and expired jobs are counted
-- immediately, and are always current.
-- max_age: how stale the result may be. A recount reads the live jobs and those that finished since half an hour before
-- the previous count. Recounting takes at most 5% of the time, so with a large history the result may be older.
-- Raises PB001, 22004 or 22023.
create or replace function pgbaton.job_totals(queue text default null, max_age interval default '1 minute')
returns setof pgbaton.job_total
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
    v_classes constant integer := cardinality(pgbaton._histogram_bounds());
    v_counted_at timestamptz;
begin
    perform pgbaton._check_duration('max_age', max_age);
    perform pgbaton._update_totals(coalesce(max_age, '1 minute'));
    select d.counted_at into v_counted_at from pgbaton.counted_day as d where d.day = '-infinity';
    return query
    with counted as (
        select
            c.queue_id, c.name, c.class, sum(c.jobs)::bigint as jobs, sum(c.seconds) as seconds,
            c.name not in ('failed_attempt', 'blocked', 'waited', 'enqueued') and c.class >= 0 as has_run
        from pgbaton.job_count as c
        where c.day = '-infinity' and (v_queue_ids is null or c.queue_id = any (v_queue_ids))
        group by c.queue_id, c.name, c.class
    ), by_class as (
        select
            q.id, n.class,
            coalesce(sum(c.jobs) filter (where c.has_run), 0)::bigint as run,
            coalesce(sum(c.jobs) filter (where c.name = 'blocked'), 0)::bigint as blocked,
            coalesce(sum(c.jobs) filter (where c.name = 'waited'), 0)::bigint as waited
        from pgbaton.queue as q
        cross join generate_series(0, v_classes) as n (class)
        left join counted as c on c.queue_id = q.id and c.class = n.class
        group by q.id, n.class
    ), histogram as (
        select
            b.id, array_agg(b.run order by b.class) as run, array_agg(b.blocked order by b.class) as blocked,
            array_agg(b.waited order by b.class) as waited
        from by_class as b
        group by b.id
    )
    select
        q.name, v_counted_at,
        coalesce(sum(c.jobs) filter (where c.name = 'enqueued'), 0)::bigint,
        coalesce(sum(c.jobs) filter (where c.name = 'completed'), 0)::bigint,
        coalesce(sum(c.jobs) filter (where c.name = 'failed'), 0)::bigint,
        coalesce(sum(c.jobs) filter (where c.name = 'stopped'), 0)::bigint,
        coalesce(sum(c.jobs) filter (where c.name = 'unscheduled'), 0)::bigint,
        coalesce(sum(c.jobs) filter (where c.name = 'unknown_stopped'), 0)::bigint,
        coalesce(sum(c.jobs) filter (where c.name = 'failed_attempt'), 0)::bigint,
        pgbaton._histogram_bounds(),
        h.run, coalesce(sum(c.seconds) filter (where c.has_run), 0),
        h.blocked, coalesce(sum(c.seconds) filter (where c.name = 'blocked'), 0),
        coalesce((select sum(l.jobs) from pgbaton.lease_loss as l where l.queue_id = q.id), 0)::bigint,
        h.waited, coalesce(sum(c.seconds) filter (where c.name = 'waited'), 0),
        e.jobs, e.last_day, e.last_expired_at
    from pgbaton.queue as q
    inner join histogram as h on h.id = q.id
    cross join lateral pgbaton._expiry_counts(q.id, v_now) as e
    left join counted as c on c.queue_id = q.id
    where v_queue_ids is null or q.id = any (v_queue_ids)
    group by q.id, h.run, h.blocked, h.waited, e.jobs, e.last_day, e.last_expired_at
    order by q.name;
end;
$$;
