-- For outliers: the job types of which at least ten jobs and four in five attempts failed, in the last 5 to 60
-- minutes, and still do. A queue in which several types fail gets one row. The attempts of known_workers are left out.
create or replace function pgbaton._find_failing_types(
    attempts pgbaton.attempt_sample[], at timestamptz, known_workers text[]
)
returns table (kind text, queue text, job_type text, worker_id text, detail text, finding pgbaton.finding)
language plpgsql stable
as $$
declare
    -- Sums need no sorting, and usually rule out every queue.
    v_queue_ids constant integer[] := array(
        select distinct s.queue_id
        from (
            select
                a.queue_id, a.job_type, max(a.ended_at) as ended_at, sum(a.jobs) as attempts,
                sum(a.jobs) filter (where a.outcome = 'failed') as failed
            from unnest(attempts) as a
            where a.outcome in ('completed', 'failed') and a.ended_at > at - interval '60 minutes'
                and (a.worker_id = any (known_workers)) is not true
            group by 1, 2, a.ended_at > at - interval '30 minutes', a.ended_at > at - interval '15 minutes',
                a.ended_at > at - interval '5 minutes'
        ) as s
        inner join unnest('{5,15,30,60}'::integer[]) as p (minutes)
            on s.ended_at > at - make_interval(mins => p.minutes)
        group by s.queue_id, s.job_type, p.minutes
        having sum(s.failed) >= 0.79 * sum(s.attempts)  -- leaves room for rounding
    );
begin
    if v_queue_ids = '{}' then
        return;
    end if;
    return query
    with failing as materialized (
        select distinct on (a.queue_id, a.job_type)
            a.queue_id, a.job_type, p.minutes, sum(a.jobs) as attempts,
            sum(a.jobs) filter (where a.outcome = 'failed') as failed,
            max(a.ended_at) filter (where a.outcome = 'failed') as failed_at,
            (array_agg(a.job_id order by a.ended_at desc) filter (where a.outcome = 'failed'))[1] as job_id,
            percentile_disc(0.05) within group (order by a.ended_at) filter (where a.outcome = 'failed') as since,
            -- Successes at the end show a recovery long before they outweigh the failures.
            cardinality(array_positions((array_agg(a.outcome order by a.ended_at desc, a.outcome desc))[:5], 'failed'))
            >= 3 as goes_on
        from unnest(attempts) as a
        inner join unnest('{5,15,30,60}'::integer[]) as p (minutes)
            on a.ended_at > at - make_interval(mins => p.minutes)
        where a.outcome in ('completed', 'failed') and (a.worker_id = any (known_workers)) is not true
            and a.queue_id = any (v_queue_ids)
        group by p.minutes, a.queue_id, rollup (a.job_type)
        having count(distinct a.job_id) filter (where a.outcome = 'failed') >= 10
            and sum(a.jobs) filter (where a.outcome = 'failed') >= 0.8 * sum(a.jobs)
            and 'failed' = any ((array_agg(a.outcome order by a.ended_at desc, a.outcome desc))[:20])
        order by a.queue_id, a.job_type, p.minutes desc
    )
    select 'failures', q.name, t.job_type, null::text, format(
        '%s of %s attempts of %s failed in the last %s minutes. The last error was %s. '
        || 'Retries will not help until the cause is fixed; pause or limit the queue to save attempts.',
        t.failed::bigint, t.attempts::bigint, pgbaton._name_job_type(q.name, t.job_type), t.minutes,
        pgbaton._attempt_error(t.job_id, t.failed_at)
    ), pgbaton._finding(
        case when t.goes_on then 'failures' else 'past failures' end, q.name, t.since,
        format(
            case when t.goes_on then '%s of %s of %s failed in the last %s'
            else '%s of %s of %s failed in the last %s, but the latest succeed' end,
            pgbaton._count_text(t.failed::bigint),
            pgbaton._count_text(t.attempts::bigint, 'attempt'), pgbaton._subject_text(q.name, t.job_type),
            case t.minutes when 60 then 'hour' else t.minutes || ' minutes' end
        ),
        jsonb_build_object('job_type', t.job_type, 'job_id', t.job_id),
        error => pgbaton._failure_message(t.job_id, t.failed_at),
        is_alert => t.goes_on and t.since < greatest(at - interval '5 minutes', pgbaton._long_ago(at))
    )
    from (
        select f.*, count(f.job_type) over w <> 1 and bool_or(f.job_type is null) over w as is_whole_queue
        from failing as f
        window w as (partition by f.queue_id)
    ) as t
    cross join lateral (select o.name from pgbaton.queue as o where o.id = t.queue_id offset 0) as q
    where (t.job_type is null) = t.is_whole_queue
    order by t.failed desc, q.name, t.job_type
    limit 5;
end;
$$;
