-- A finding for each queue that lost leases in the last hour, until a later attempt has completed. Losses that recur
-- are over only after twice their mean gap, or once the one worker that had them all is gone.
-- Whether the workers went on tells a stall from a crash. The subject has the worker if only one lost leases.
create or replace function pgbaton._find_lost_leases(attempts pgbaton.attempt_sample[], at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_visible constant integer[] := pgbaton._allowed_queues('monitor');
begin
    return query
    select z.*
    from (
        select
            a.queue_id, case when count(distinct a.job_type) = 1 then min(a.job_type) end as job_type,
            case when count(distinct a.worker_id) = 1 then min(a.worker_id) end as worker_id,
            array_agg(distinct pgbaton._literal(a.worker_id)) as workers,
            mode() within group (order by a.job_type) as frequent_type,
            count(*) / count(distinct a.job_id) as losses_per_job,
            count(*) filter (where w.claimed_at >= a.ended_at) * 2 > count(*) as is_stall,
            sum(a.jobs)::bigint as attempts, max(a.ended_at) as lost_at, min(a.ended_at) as since,
            count(distinct date_trunc('minute', a.ended_at)) as occasions,
            (array_agg(a.job_id order by a.ended_at desc, a.job_id desc))[1] as job_id
        from unnest(attempts) as a
        left join (
            select n.worker_id, max(n.claimed_at) as claimed_at from unnest(attempts) as n group by n.worker_id
        ) as w on w.worker_id = a.worker_id
        where a.outcome = 'lost' and a.ended_at > at - interval '1 hour'
        group by a.queue_id
    ) as t
    left join (
        select a.queue_id, max(a.claimed_at) as claimed_at from unnest(attempts) as a where a.outcome = 'completed'
        group by a.queue_id
    ) as c on c.queue_id = t.queue_id
    cross join lateral (select o.name from pgbaton.queue as o where o.id = t.queue_id offset 0) as q
    cross join lateral pgbaton._finding(
        'lost leases', q.name, t.since,
        format(
            '%s of %s lost the lease in the last hour, and may have run twice',
            pgbaton._count_text(t.attempts, 'attempt'), pgbaton._subject_text(q.name, t.job_type)
        ),
        jsonb_build_object('job_type', t.job_type, 'job_id', t.job_id, 'worker_id', t.worker_id),
        format(
            'The latest was job %s, %s ago. The workers were %s.', t.job_id,
            pgbaton._duration_text(at - t.lost_at), pgbaton._first_five(t.workers)
        ),
        case
            when t.is_stall then 'Lengthen the lease, and run native code in a process.'
            when t.losses_per_job >= 2 then 'The same jobs lose it repeatedly. Fix them before any retry.'
            else 'Check the workers'' logs and memory.'
        end,
        'find_jobs',
        pgbaton._job_search(jsonb_build_object('queue', q.name, 'job_type', t.job_type, 'lost_lease', true)),
        cause => case
            when t.is_stall then 'The workers went on afterwards, so they probably stalled or lost the database.'
            else 'The workers were not seen again, so they probably crashed or were killed.'
        end || case
            when t.job_type is null then format(' Most were of type %s.', pgbaton._quoted(t.frequent_type)) else ''
        end,
        -- One deployment that kills a worker is no incident.
        severity => case when t.occasions < 2 then 'info' when t.occasions >= 5 then 'critical' end
    ) as z
    where (c.claimed_at >= t.lost_at) is not true
        or at - t.lost_at < 2 * (t.lost_at - t.since) / nullif(t.occasions - 1, 0) and (t.worker_id is null or exists (
            select from pgbaton.worker as w
            where w.worker_id = t.worker_id and not pgbaton._is_silent(w.heartbeat_at, at)
                and (v_visible is null or w.queue_ids && v_visible)
        ))
    order by t.attempts desc, q.name;
end;
$$;
