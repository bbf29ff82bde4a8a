-- A finding for each of the _outages, whichever workers made the attempts. Lost attempts count if a queue's
-- losses of the last hour span more than five minutes, since one crash or deployment is no outage.
create or replace function pgbaton._find_failures(attempts pgbaton.attempt_sample[], at timestamptz)
returns setof pgbaton.finding
language plpgsql volatile
as $$
declare
    v_losing_ids integer[];
    v_failing_ids integer[];
begin
    select array_agg(q.id) filter (where q.is_losing), array_agg(q.id) filter (where q.is_losing or q.has_failed)
    into v_losing_ids, v_failing_ids
    from (
        select
            a.queue_id as id, bool_or(a.outcome = 'failed') as has_failed,
            max(a.ended_at) filter (where a.outcome = 'lost')
            - min(a.ended_at) filter (where a.outcome = 'lost') > '5 minutes' as is_losing
        from unnest(attempts) as a
        where a.outcome = 'failed' or a.outcome = 'lost' and a.ended_at > at - interval '1 hour'
        group by a.queue_id
    ) as q;
    if v_failing_ids is null then
        return;
    end if;
    return query
    select f.*
    from pgbaton._outages(array(
        select a from unnest(attempts) as a
        where (a.queue_id in (select unnest(v_failing_ids))) is true
            and (a.outcome in ('completed', 'failed') or a.outcome = 'lost' and a.queue_id = any (v_losing_ids))
    ), at) as t
    cross join lateral (select o.name, o.is_paused from pgbaton.queue as o where o.id = t.queue_id offset 0) as q
    cross join lateral pgbaton._finding(
        'failures', q.name, t.since,
        case
            when t.minutes is null then format(
                'Every attempt of %s has failed for %s', pgbaton._subject_text(q.name, t.job_type),
                pgbaton._duration_text(at - t.since)
            )
            else format(
                '%s of %s of %s failed in the last %s', pgbaton._count_text(t.failed),
                pgbaton._count_text(t.total, 'attempt'), pgbaton._subject_text(q.name, t.job_type),
                case t.minutes when 60 then 'hour' else t.minutes || ' minutes' end
            )
        end,
        jsonb_build_object('job_type', t.job_type, 'job_id', t.job_id),
        advice => case
            when q.is_paused then 'The queue is paused. Resume it once the cause is fixed.'
            else 'Retries will not help until the cause is fixed. Pause the queue to save attempts.'
        end,
        action => 'find_jobs',
        arguments => pgbaton._job_search(
            jsonb_build_object('queue', q.name, 'job_type', t.job_type, 'states', array['retry', 'failed'])
        ),
        error => coalesce(pgbaton._failure_message(t.job_id, t.failed_at), 'the lease ended'),
        -- A paused queue makes no attempts. Its jobs wait, which has its own alarm.
        is_alert => t.is_alarm and not q.is_paused
    ) as f
    order by t.failed desc, q.name, t.job_type;
end;
$$;
