-- Adds to job_count the jobs that finished and the attempts that failed between since and at. Those before
-- settled_until are counted permanently, and the next call starts there; later ones will be counted again. A total
-- never decreases, even if rows that it counted have been deleted.
create or replace function pgbaton._count_finished(since timestamptz, settled_until timestamptz, at timestamptz)
returns void
language plpgsql volatile
set enable_seqscan = off
set jit = off
as $$
begin
    insert into pgbaton.job_count as c (queue_id, day, name, class, jobs, seconds, settled_jobs, settled_seconds)
    with finished as materialized (
        select h.lo, h.queue_id, h.state, h.run_at, h.claimed_at, h.finished_at, h.hi - h.lo + 1 as jobs
        from pgbaton.job_history as h
        where h.finished_at between since and at
    ), counted as (
        select
            h.queue_id, h.state::text as name, h.jobs, date_part('epoch', h.finished_at - h.claimed_at) as seconds,
            h.finished_at as happened_at
        from finished as h
        union all
        -- The first job of a span stands for all of them, which avoids reading the other jobs' rows.
        select
            h.queue_id, 'waited', h.jobs,
            greatest(date_part('epoch', h.claimed_at - greatest(j.created_at, h.run_at)), 0), h.finished_at
        from finished as h
        cross join lateral (
            select n.created_at from pgbaton.job as n where n.id = h.lo offset 0
        ) as j
        where h.claimed_at is not null
        union all
        select l.queue_id, 'failed_attempt', 1, 0, e.failed_at
        from pgbaton.job_error as e
        -- offset 0 forces an index lookup for each row, whatever the table statistics say.
        cross join lateral (
            select n.lane_id from pgbaton.job as n where n.id = e.job_id offset 0
        ) as j
        cross join lateral (select n.queue_id from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
        where e.failed_at between since and at
        union all
        -- How long a failing job blocked its key. With on_exhausted = 'continue', the last failure released the key.
        select
            h.queue_id, 'blocked', 1,
            date_part('epoch', case
                when h.state = 'failed' and q.on_exhausted = 'continue' then f.last_at
                else h.finished_at
            end - f.first_at),
            h.finished_at
        from finished as h
        cross join lateral (
            select n.on_exhausted from pgbaton.queue as n where n.id = h.queue_id and n.policy = 'fifo' offset 0
        ) as q
        cross join lateral (
            -- offset 0 keeps the planner from searching the index of failure times for the first and the last.
            select min(e.failed_at) as first_at, max(e.failed_at) as last_at from (
                select n.failed_at from pgbaton.job_error as n where n.job_id = h.lo and q.on_exhausted is not null
                offset 0
            ) as e
        ) as f
        where f.first_at is not null and exists (
            select from pgbaton.job as n where n.id = h.lo and n.singleton_key is not null offset 0
        )
    )
    select
        n.queue_id, date '-infinity', n.name, coalesce(width_bucket(n.seconds, pgbaton._histogram_bounds()), -1),
        sum(n.jobs), coalesce(sum(n.jobs * n.seconds), 0),
        coalesce(sum(n.jobs) filter (where n.happened_at < settled_until), 0),
        coalesce(sum(n.jobs * n.seconds) filter (where n.happened_at < settled_until), 0)
    from counted as n
    where exists (select from pgbaton.queue as q where q.id = n.queue_id offset 0)  -- skips dropped queues
    group by 1, 2, 3, 4
    on conflict on constraint job_count_pkey do update
    set jobs = greatest(c.jobs, c.settled_jobs + excluded.jobs),
        seconds = greatest(c.seconds, c.settled_seconds + excluded.seconds),
        settled_jobs = c.settled_jobs + excluded.settled_jobs,
        settled_seconds = c.settled_seconds + excluded.settled_seconds
    where excluded.settled_jobs > 0 or c.settled_jobs + excluded.jobs > c.jobs;
end;
$$;
