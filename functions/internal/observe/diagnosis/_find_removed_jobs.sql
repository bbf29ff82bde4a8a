-- A finding for each of up to five queues in which at least ten jobs of a type were cancelled, replaced or removed in
-- the last hour: half of those that ended, and three times the share of earlier hours. Expiry has its own finding.
create or replace function pgbaton._find_removed_jobs(attempts pgbaton.attempt_sample[], at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
begin
    if not exists (select from unnest(attempts) as a where a.outcome = 'ended' and a.ended_at + '1 hour' > at) then
        return;
    end if;
    return query
    with types as materialized (
        select
            a.queue_id, a.job_type, sum(a.jobs) filter (where a.is_recent and a.is_removed) as jobs,
            min(a.ended_at) filter (where a.is_recent and a.is_removed) as since,
            max(a.job_id) filter (where a.is_recent and a.is_removed) as job_id
        from (
            select n.*, n.outcome = 'ended' as is_removed, n.ended_at > at - interval '1 hour' as is_recent
            from unnest(attempts) as n
            where n.outcome in ('completed', 'ended')
        ) as a
        group by a.queue_id, a.job_type
        having sum(a.jobs) filter (where a.is_recent and a.is_removed) >= greatest(
            10, sum(a.jobs) filter (where a.is_recent) * greatest(
                0.5,
                3 * sum(a.jobs) filter (where not a.is_recent and a.is_removed)
                / sum(a.jobs) filter (where not a.is_recent)
            )
        )
    ), queues as (
        select
            t.queue_id, h.verb, sum(t.jobs)::bigint as jobs, min(t.since) as since, max(t.job_id) as job_id,
            case when count(*) = 1 then min(t.job_type) end as job_type
        from types as t
        cross join lateral (
            select coalesce(n.resolution, case when n.state in ('stopped', 'unscheduled') then 'cancelled' end)
            from pgbaton.job_history as n
            where pgbaton._covers(n.lo, n.hi, t.job_id)
            limit 1
        ) as h (verb)
        where h.verb in ('cancelled', 'replaced', 'deleted', 'purged', 'skipped')
        group by t.queue_id, h.verb
        order by 3 desc, 1, 2
        limit 5
    )
    select f.*
    from queues as c
    cross join lateral (select n.name from pgbaton.queue as n where n.id = c.queue_id offset 0) as q
    cross join lateral pgbaton._finding(
        'removed jobs', q.name, c.since,
        format(
            '%s of %s were %s in the last hour', pgbaton._count_text(c.jobs, 'job'),
            pgbaton._subject_text(q.name, c.job_type), c.verb
        ),
        jsonb_build_object('job_type', c.job_type, 'job_id', c.job_id), 'They did not complete, and will not run.',
        case c.verb
            when 'replaced' then 'Check whether its producer gives different jobs the same deduplication id.'
            else 'Unless this is intended, stop what does it, and enqueue them again.'
        end,
        'get_job', jsonb_build_object('job_id', c.job_id),
        cause => case when pgbaton._may_see_changes(q.name) and pgbaton._allowed_queues('operate') is null then (
            -- cancel_jobs names no queue, so its entry is recognized by its time.
            select format('Role %s called %s at that time.', a.actor, a.action)
            from (select n.* from pgbaton.audit as n order by n.id desc limit 200) as a
            cross join (
                select n.finished_at from pgbaton.job_history as n where pgbaton._covers(n.lo, n.hi, c.job_id) limit 1
            ) as h
            where a.action in ('cancel_jobs', 'act_on_jobs') and (a.queue = q.name) is not false
                and a.at between h.finished_at and h.finished_at + '5 seconds'
            order by a.id
            limit 1
        ) end,
        -- Clearing dead letters is routine.
        severity => case when c.verb not in ('cancelled', 'replaced') then 'info' end
    ) as f;
end;
$$;
