-- Findings on the workers on which at least ten jobs and half of the attempts failed, in the last 5 to 60 minutes.
-- Only job types count that another worker completed, with at most a tenth failing, in the later half of those failures
-- or just after them. So the workers of an earlier release are no peers.
create or replace function pgbaton._find_failing_workers(attempts pgbaton.attempt_sample[], at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
begin
    return query
    with merged as materialized (
        -- Completions are summed up first, so that only failures are sorted one by one.
        select
            a.queue_id, a.job_type, a.worker_id, a.outcome, case a.outcome when 'failed' then a.job_id end as job_id,
            sum(a.jobs) as jobs, min(a.ended_at) as first_at, max(a.ended_at) as ended_at
        from unnest(attempts) as a
        where a.outcome in ('completed', 'failed') and a.ended_at > at - interval '60 minutes'
        group by 1, 2, 3, 4, 5, a.ended_at > at - interval '30 minutes', a.ended_at > at - interval '15 minutes',
            a.ended_at > at - interval '5 minutes'
    ), outcomes as materialized (
        select
            p.minutes, a.queue_id, a.job_type, a.worker_id, sum(a.jobs) as attempts,
            coalesce(sum(a.jobs) filter (where a.outcome = 'failed'), 0) as failed,
            count(distinct a.job_id) filter (where a.outcome = 'failed') as failed_jobs,
            min(a.first_at) as first_at, max(a.ended_at) as last_at,
            min(a.first_at) filter (where a.outcome = 'failed') as first_failed_at,
            max(a.ended_at) filter (where a.outcome = 'failed') as failed_at,
            (array_agg(a.job_id order by a.ended_at desc) filter (where a.outcome = 'failed'))[1] as job_id
        from merged as a
        inner join unnest('{5,15,30,60}'::integer[]) as p (minutes)
            on a.ended_at > at - make_interval(mins => p.minutes)
        group by 1, 2, 3, 4
    ), beside_peers as (
        select
            o.*, sum(o.attempts) filter (where o.failed <= o.attempts / 10) over w as peer_attempts,
            sum(o.failed) filter (where o.failed <= o.attempts / 10) over w as peer_failed,
            min(o.first_at) filter (where o.failed <= o.attempts / 10) over w as peers_since,
            max(o.last_at) filter (where o.failed <= o.attempts / 10) over w as peers_until
        from outcomes as o
        window w as (partition by o.minutes, o.queue_id, o.job_type)
    ), failing as (
        select distinct on (b.worker_id)
            b.worker_id, b.minutes, b.queue_id, b.job_type, sum(b.failed) as failed, sum(b.attempts) as attempts,
            sum(b.peer_failed) filter (where b.failed > b.attempts / 10) as peer_failed,
            sum(b.peer_attempts) filter (where b.failed > b.attempts / 10) as peer_attempts,
            max(b.failed_at) as failed_at, (array_agg(b.job_id order by b.failed_at desc nulls last))[1] as job_id
        from beside_peers as b
        where b.failed = 0
            or b.peers_since <= b.failed_at + '2 minutes'
            and b.peers_until - b.first_failed_at >= (b.failed_at - b.first_failed_at) / 2
        group by b.worker_id, b.minutes, rollup ((b.queue_id, b.job_type))
        having sum(b.failed_jobs) >= 10 and sum(b.failed) >= sum(b.attempts) / 2
            and sum(b.peer_attempts) filter (where b.failed > b.attempts / 10) >= 10
            and max(b.failed_at) > at - interval '15 minutes'
        order by b.worker_id, sum(b.failed) desc, b.queue_id, b.minutes
    )
    select z.*
    from failing as t
    left join lateral (select o.name from pgbaton.queue as o where o.id = t.queue_id offset 0) as q on true
    cross join lateral pgbaton._finding(
        'failing worker', q.name, null,
        format(
            'Worker %s failed %s of %s, while its peers succeed', pgbaton._quoted(t.worker_id),
            pgbaton._count_text(t.failed::bigint), pgbaton._count_text(t.attempts::bigint, 'attempt')
        ),
        jsonb_build_object('worker_id', t.worker_id, 'job_type', t.job_type),
        format(
            'In the last %s minutes, its peers failed %s of %s. Its last failure was %s ago.', t.minutes,
            t.peer_failed::bigint, t.peer_attempts::bigint, pgbaton._duration_text(at - t.failed_at)
        ),
        case when t.failed_at > at - interval '5 minutes' then 'Stop that worker, and check' else 'Check' end
        || ' its host, settings and release.', 'find_jobs',
        pgbaton._job_search(jsonb_build_object('queue', q.name, 'job_type', t.job_type, 'worker_id', t.worker_id)),
        pgbaton._failure_message(t.job_id, t.failed_at),
        severity => case when t.failed_at <= at - interval '5 minutes' then 'warning' end
    ) as z
    order by t.failed desc, t.worker_id
    limit 5;
end;
$$;
