-- A finding if at least 20 attempts and one in seven failed in the last half hour, three times the share of earlier
-- hours, and they still do. Retries that succeed hide such a fault, which often spans several queues. For one job type
-- with 20 earlier attempts, five jobs and one attempt in four suffice, at five times its earlier share.
create or replace function pgbaton._find_failure_rate(attempts pgbaton.attempt_sample[], at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
begin
    return query
    with counted as materialized (
        select
            a.queue_id, a.job_type, coalesce(sum(a.jobs) filter (where a.is_recent and a.is_failed), 0) as failed,
            sum(a.jobs) filter (where a.is_recent) as attempts, sum(a.jobs) filter (where a.is_earlier) as earlier,
            coalesce(
                sum(a.jobs) filter (where a.is_earlier and a.is_failed) / sum(a.jobs) filter (where a.is_earlier), 0
            ) as usual_share,
            count(distinct a.job_id) filter (where a.is_recent and a.is_failed) as jobs,
            max(a.ended_at) filter (where a.is_failed) as last_at,
            (array_agg(a.job_id order by a.ended_at desc) filter (where a.is_failed))[1] as job_id
        from (
            -- Completions are summed up first, so that only failures are sorted one by one.
            select
                n.queue_id, case n.outcome when 'failed' then n.job_id end as job_id, sum(n.jobs) as jobs,
                max(n.ended_at) as ended_at, n.outcome = 'failed' as is_failed,
                n.ended_at > at - interval '30 minutes' as is_recent, n.ended_at < at - interval '1 hour' as is_earlier,
                n.job_type
            from unnest(attempts) as n
            where n.outcome in ('completed', 'failed')
            group by 1, 2, 5, 6, 7, 8
        ) as a
        group by rollup (a.queue_id, a.job_type)
    )
    select f.*
    from (select n.* from counted as n where n.failed >= 5 offset 0) as c
    left join lateral (select n.name from pgbaton.queue as n where n.id = c.queue_id offset 0) as q on true
    cross join lateral pgbaton._finding(
        'failure rate', q.name, null,
        format(
            '%s%% of the attempts of %s failed in the last half hour, instead of %s%%',
            round(100 * c.failed / c.attempts),
            case when q.name is null then 'all queues' else pgbaton._subject_text(q.name, c.job_type) end,
            round(100 * c.usual_share)
        ),
        jsonb_build_object('job_id', c.job_id, 'job_type', c.job_type),
        advice => 'Retries may hide this. Check what the handlers call.',
        action => 'job_type_stats', arguments => jsonb_strip_nulls(jsonb_build_object('queue', q.name)),
        error => pgbaton._failure_message(c.job_id, c.last_at)
    ) as f
    where c.last_at > at - interval '10 minutes' and case
        when c.job_type is null then
            c.failed >= 20 and c.jobs >= 10 and c.failed >= c.attempts * greatest(1 / 7.0, 3 * c.usual_share)
        else c.earlier >= 20 and c.jobs >= 5 and c.failed >= c.attempts * greatest(0.25, 5 * c.usual_share)
    end
    -- A queue or type that has most of the failures says more than the total.
    order by
        c.failed * case when c.queue_id is null then 0.8 when c.job_type is null then 1 else 1.1 end desc, c.queue_id,
        c.job_type
    limit 1;
end;
$$;
