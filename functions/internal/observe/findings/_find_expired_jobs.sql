-- Findings on the queues in which jobs just expired after failing, and on five more in which the most expired in the
-- last day.
create or replace function pgbaton._find_expired_jobs(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql stable
as $$
begin
    return query
    select z.*
    from (
        select
            n.id, n.name, k.last_day, k.last_expired_at, r.is_recent,
            row_number() over (partition by r.is_recent order by k.last_day desc, n.name) as place
        from pgbaton.queue as n
        cross join lateral pgbaton._expiry_counts(n.id, at) as k
        cross join lateral (
            select k.last_day > 0 and exists (
                select from pgbaton.expired_retry as x
                where x.queue_id = n.id and x.has_expired and x.expired_at > at - interval '15 minutes'
            )
        ) as r (is_recent)
        where k.last_day > 0 and (queue_ids is null or n.id = any (queue_ids))
    ) as q
    cross join lateral (
        select
            sum(c.jobs) as jobs, min(c.first_failed_at) as since, max(c.last_failed_at) as last_at,
            (array_agg(c.last_error order by c.last_failed_at desc))[1] as error
        from pgbaton._failure_causes(array[q.id], 'expired', 1000, at) as c
        where c.last_error is not null
    ) as e
    left join lateral (
        select
            (select l.job_type from pgbaton.lane as l where l.id = k.lane_id) as job_type,
            k.expires_at <= greatest(k.created_at, (
                select max(h.run_at) from pgbaton.job_history as h where pgbaton._covers(h.lo, h.hi, k.id)
            )) as was_late
        from pgbaton.job as k
        where k.id = (
            select c.job_id from pgbaton.expiry_count as c where c.queue_id = q.id
            order by c.queue_id desc, c.expired_at desc
            limit 1
        )
        offset 0
    ) as j on true
    cross join lateral pgbaton._finding(
        case when e.jobs > 0 then 'expired after failing' else 'expired' end, q.name, e.since,
        format(
            '%s of %s expired in the last day%s', pgbaton._count_text(q.last_day, 'job'), pgbaton._subject_text(q.name),
            case when e.jobs >= least(q.last_day, 1000) then '' else ', ' || e.jobs end || ' after failing'
        ),
        detail => format('The last one expired %s ago.', pgbaton._duration_text(at - q.last_expired_at)),
        advice => case
            when e.jobs > 0 then 'Fix the cause, and enqueue them again if they should still run.'
            when j.was_late then 'Check how its producer computes the deadline and the due time.'
            else 'They did not start in time. Check the queue''s workers, pauses and limits.'
        end,
        cause => case when e.jobs is null then format(
            case when j.was_late then 'The last, of %s, was enqueued with a deadline that it could not meet.'
            else 'The last was of %s.' end, pgbaton._subject_text(q.name, j.job_type)
        ) end,
        action => 'find_jobs', error => e.error,
        arguments => pgbaton._job_search(jsonb_build_object('queue', q.name, 'states', array['expired'])),
        severity => case
            when e.last_at > at - interval '15 minutes' then 'critical'
            when q.last_expired_at > at - interval '1 hour' then 'warning'
            else 'info'
        end,
        is_alert => e.last_at > at - interval '15 minutes'
    ) as z
    where q.is_recent or q.place <= 5
    order by q.last_day desc, q.name;
end;
$$;
