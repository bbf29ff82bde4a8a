-- Findings on the job types whose last 15 completions took three times as long as those in the oldest third of the
-- sample, unless they were as slow at this time yesterday or last week.
create or replace function pgbaton._find_slower_types(
    attempts pgbaton.attempt_sample[], queue_ids integer[], at timestamptz
)
returns setof pgbaton.finding
language plpgsql stable
as $$
begin
    -- Needs no sorting, and rules out types that are rare, always fast or always alike.
    if not exists (
        select from unnest(attempts) as a
        where a.outcome = 'completed'
        group by a.queue_id, a.job_type
        having count(*) >= 35
            and max(a.ended_at - a.claimed_at) > greatest(2 * min(a.ended_at - a.claimed_at), '99 milliseconds')
    ) then
        return;
    end if;
    return query
    with runs as materialized (
        select
            a.queue_id, a.job_type, a.ended_at, date_part('epoch', a.ended_at - a.claimed_at) as seconds,
            row_number() over w as from_last, count(*) over (partition by a.queue_id, a.job_type) as total
        from unnest(attempts) as a
        where a.outcome = 'completed'
        window w as (partition by a.queue_id, a.job_type order by a.ended_at desc)
    ), compared as materialized (
        select
            r.queue_id, r.job_type, min(r.ended_at) filter (where r.is_recent) as since, max(r.ended_at) as until,
            percentile_disc(0.5) within group (order by r.seconds) filter (where r.is_recent) as median,
            percentile_disc(0.25) within group (order by r.seconds) filter (where r.is_recent) as low,
            percentile_disc(0.5) within group (order by r.seconds) filter (where not r.is_recent) as usual,
            percentile_disc(0.9) within group (order by r.seconds) filter (where not r.is_recent) as usual_high
        from (select n.*, n.from_last <= 15 as is_recent from runs as n where n.total >= 35) as r
        where r.is_recent or r.from_last > r.total - greatest(20, r.total / 3)
        group by r.queue_id, r.job_type
    ), slower as materialized (
        select c.*, g.group_ids
        from compared as c
        inner join pgbaton._groups_by_type(queue_ids) as g on (g.queue_id, g.job_type) = (c.queue_id, c.job_type)
        where c.until > at - interval '1 hour' and c.since > at - interval '12 hours'
            and c.median >= greatest(3 * c.usual, c.usual + 0.1)
            and c.low > c.usual_high  -- rules out chance in a type whose run times vary widely
    )
    select z.*
    from slower as t
    cross join lateral (select o.name from pgbaton.queue as o where o.id = t.queue_id offset 0) as q
    cross join lateral pgbaton._finding(
        'slower', q.name, t.since,
        format(
            'Jobs of %s now take %s instead of %s', pgbaton._subject_text(q.name, t.job_type),
            pgbaton._duration_text(make_interval(secs => t.median)),
            pgbaton._duration_text(make_interval(secs => t.usual))
        ),
        jsonb_build_object('job_type', t.job_type), 'These are medians.',
        'Check what the handler calls, and the last release.', 'job_type_stats', jsonb_build_object('queue', q.name),
        severity => case when t.median < 0.5 then 'info' end
    ) as z
    where not exists (
        select from unnest('{1 day,7 days}'::interval[]) as e (ago)
        cross join lateral pgbaton._probe_history(
            t.group_ids, t.job_type, t.since - e.ago - interval '10 minutes', t.until - e.ago + '10 minutes', 32
        ) as p
        group by e.ago
        having count(*) filter (where p.run_seconds >= t.low) >= count(*) / 4.0
    )
    order by t.median - t.usual desc, q.name, t.job_type
    limit 5;
end;
$$;
