-- The job types and queues (a null job_type) of which at least ten jobs and four in five attempts failed in the last
-- minutes, up to 60, and which have not recovered. It adds those in which every attempt has failed for _longest_wait,
-- on three jobs that are still live; their minutes are null.
-- A queue in which several types fail gets one row, and rows that are an alarm take precedence.
-- job_id: the last that failed. is_alarm: it has gone on for five minutes.
create or replace function pgbaton._outages(attempts pgbaton.attempt_sample[], at timestamptz)
returns table (
    queue_id integer, job_type text, minutes integer, total bigint, failed bigint, since timestamptz,
    failed_at timestamptz, job_id bigint, is_alarm boolean
)
language plpgsql volatile
as $$
declare
    v_before constant timestamptz := pgbaton._long_ago(at);
    -- Six minutes are the shortest period that shows five of failures.
    v_periods constant integer[] := '{5,6,15,30,60}';
    -- Sums need no sorting, and usually rule out every queue.
    v_queue_ids constant integer[] := array(
        select distinct s.queue_id
        from (
            select
                a.queue_id, a.job_type, max(a.ended_at) as ended_at, sum(a.jobs) as attempts,
                sum(a.jobs) filter (where a.outcome <> 'completed') as failed,
                max(a.ended_at) filter (where a.outcome <> 'completed') as failed_at,
                max(a.ended_at) filter (where a.outcome = 'completed') as completed_at
            from unnest(attempts) as a
            group by 1, 2, width_bucket(date_part('epoch', at - a.ended_at) / 60, v_periods::float8[])
        ) as s
        inner join unnest(v_periods || null::integer) as p (minutes)
            on coalesce(s.ended_at > at - make_interval(mins => p.minutes), true)
        group by s.queue_id, s.job_type, p.minutes
        having case
            when p.minutes is null then sum(s.failed) > 0
                and coalesce(max(s.completed_at), '-infinity') < least(max(s.failed_at), v_before)
            else sum(s.failed) >= 0.79 * sum(s.attempts)  -- leaves room for rounding
        end
    );
begin
    if v_queue_ids = '{}' then
        return;
    end if;
    return query
    with ended as materialized (
        select
            a.queue_id, a.job_type, a.job_id, a.jobs, a.ended_at, a.outcome <> 'completed' as is_failed,
            case when a.ended_at > at - interval '1 minute' then a.jobs else 0 end as latest
        from unnest(attempts) as a
        where (a.queue_id in (select unnest(v_queue_ids))) is true
    ), shares as (
        select
            a.queue_id, a.job_type, p.minutes, sum(a.jobs) as total, sum(a.jobs) filter (where a.is_failed) as failed,
            percentile_disc(0.05) within group (order by a.ended_at) filter (where a.is_failed) as since,
            max(a.ended_at) filter (where a.is_failed) as failed_at,
            (array_agg(a.job_id order by a.ended_at desc) filter (where a.is_failed))[1] as job_id
        from ended as a
        inner join unnest(v_periods) as p (minutes) on a.ended_at > at - make_interval(mins => p.minutes)
        group by p.minutes, a.queue_id, rollup (a.job_type)
        having count(distinct a.job_id) filter (where a.is_failed) >= 10
            and sum(a.jobs) filter (where a.is_failed) >= 0.8 * sum(a.jobs)
            -- The latest attempts show a recovery long before successes outweigh the failures. In busy traffic, the
            -- last three are chance, and a sample does not have them.
            and case
                when sum(a.latest) >= 20 then sum(a.latest) filter (where a.is_failed) >= sum(a.latest) / 2
                else string_agg(
                    case when a.is_failed then '-' else repeat('+', least(a.jobs, 3)::integer) end, ''
                    order by a.ended_at desc, a.is_failed desc
                ) not like '+++%'
            end
    ), streaks as materialized (
        select
            a.queue_id, a.job_type, sum(a.jobs) as failed, min(a.ended_at) as since, max(a.ended_at) as failed_at,
            (array_agg(a.job_id order by a.ended_at desc))[:100] as job_ids
        from (
            select
                n.queue_id, g.job_type, n.job_id, n.jobs, n.ended_at, n.is_failed,
                max(n.ended_at) filter (where not n.is_failed) over (partition by n.queue_id, g.job_type) as success_at
            from ended as n
            cross join lateral (values (null), (n.job_type)) as g (job_type)
        ) as a
        where a.is_failed and a.ended_at > coalesce(a.success_at, '-infinity')
        group by a.queue_id, a.job_type
        having min(a.ended_at) < v_before
    ), failing as (
        select distinct on (f.queue_id, f.job_type) f.*
        from (
            select s.*, s.since < greatest(at - interval '5 minutes', v_before) as is_alarm
            from shares as s
            union all
            select s.queue_id, s.job_type, null, s.failed, s.failed, s.since, s.failed_at, s.job_ids[1], true
            from streaks as s
            where exists (
                select from (select distinct unnest(s.job_ids)) as j (id)
                where (pgbaton._live_span(j.id)).state <> 'failed'
                offset 2
            )
        ) as f
        order by f.queue_id, f.job_type, f.is_alarm desc, f.minutes desc nulls last
    )
    select
        t.queue_id, t.job_type, t.minutes, t.total::bigint, t.failed::bigint, t.since, t.failed_at, t.job_id, t.is_alarm
    from (
        select f.*, case
            when not bool_or(f.job_type is null) over w then false
            when bool_or(f.is_alarm) filter (where f.job_type is null) over w
                <> bool_or(f.is_alarm) filter (where f.job_type is not null) over w
                then bool_or(f.is_alarm) filter (where f.job_type is null) over w
            else count(f.job_type) over w <> 1 or count(f.minutes) over w = 0
        end as is_whole_queue
        from failing as f
        window w as (partition by f.queue_id)
    ) as t
    where (t.job_type is null) = t.is_whole_queue;
end;
$$;
