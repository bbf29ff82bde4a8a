-- A finding for each of the ten queues with the most retries. It is one of failures if at least three jobs of the
-- queue or of one type have failed and none has completed for _longest_wait, which outliers misses in a quiet queue.
-- causes: the rows of retry_causes. attempts: the _recent_attempts.
create or replace function pgbaton._find_retries(
    causes pgbaton.retry_cause[], attempts pgbaton.attempt_sample[], at timestamptz
)
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_before constant timestamptz := pgbaton._long_ago(at);
    -- The failures, and of each job type its last completion.
    v_attempts constant pgbaton.attempt_sample[] := case when causes <> '{}' then array(
        select a from unnest(attempts) as a where a.outcome = 'failed'
        union all
        select row(
            a.queue_id, a.job_type, null, 'completed', null, null, null, null, null, null, max(a.ended_at)
        )::pgbaton.attempt_sample
        from unnest(attempts) as a
        where a.outcome = 'completed'
        group by a.queue_id, a.job_type
    ) end;
    v_queue record;
    v_streak record;
    v_goes_on boolean;
    v_tenant pgbaton.finding;
    v_finding pgbaton.finding;
begin
    for v_queue in
        select
            c.queue, sum(c.jobs)::bigint as jobs, max(c.last_failed_at) as last_at,
            (array_agg(coalesce(c.last_error, c.cause) order by c.jobs desc, c.cause))[1] as error,
            bool_or(pgbaton._is_overload(c.last_error)) as has_overload,
            (select q.id from pgbaton.queue as q where q.name = c.queue) as id
        from unnest(causes) as c
        group by c.queue
        order by 2 desc, 1
        limit 10
    loop
        -- Of the whole queue if that has such a streak, and otherwise of the job type with the most failing jobs.
        select s.* into v_streak
        from (
            select a.job_type, count(distinct a.job_id) as jobs, min(a.ended_at) as since
            from (
                select
                    g.job_type, n.job_id, n.outcome, n.ended_at,
                    max(n.ended_at) filter (where n.outcome = 'completed') over (partition by g.job_type) as success_at
                from unnest(v_attempts) as n
                cross join lateral (values (null), (n.job_type)) as g (job_type)
                where n.queue_id = v_queue.id
            ) as a
            where a.outcome = 'failed' and a.ended_at > coalesce(a.success_at, '-infinity')
            group by a.job_type
            having max(a.ended_at) >= least(v_queue.last_at, at - interval '20 minutes')
        ) as s
        where least(s.jobs, v_queue.jobs) >= 3 and s.since < v_before
        order by s.job_type is not null, s.jobs desc, s.job_type
        limit 1;
        v_tenant := case when not found then pgbaton._failing_tenant(v_queue.id, v_queue.queue, v_attempts, at) end;
        v_goes_on := v_queue.jobs > 1 and v_queue.last_at > at - interval '5 minutes';
        v_finding := case
            when v_tenant.kind is not null then v_tenant
            when v_streak.jobs is not null then pgbaton._finding(
                'failures', v_queue.queue, v_streak.since,
                format(
                    'Every attempt of %s has failed for %s', pgbaton._subject_text(v_queue.queue, v_streak.job_type),
                    pgbaton._duration_text(at - v_streak.since)
                ),
                jsonb_build_object('job_type', v_streak.job_type),
                error => v_queue.error
            )
            else pgbaton._finding(
                'retries', v_queue.queue, null,
                format(
                    '%s%s of %s %s being retried', case when v_queue.jobs > 500 then 'About ' end,
                    pgbaton._count_text(v_queue.jobs, 'job'), pgbaton._subject_text(v_queue.queue),
                    case v_queue.jobs when 1 then 'is' else 'are' end
                ),
                jsonb_build_object('jobs', v_queue.jobs, 'has_overload', v_queue.has_overload),
                'The last failure was ' || pgbaton._duration_text(at - v_queue.last_at) || ' ago.',
                case
                    when v_goes_on then 'They retry by themselves, so fix the cause first. Only then end their delay.'
                    else 'If the cause is gone, end their delay.'
                end,
                case when v_goes_on then 'find_jobs' else 'act_on_jobs' end,
                case when v_goes_on then '{}' else jsonb '{"action": "reschedule"}' end
                || pgbaton._job_search(jsonb_build_object('queue', v_queue.queue, 'states', array['retry'])),
                v_queue.error
            )
        end;
        return next v_finding;
    end loop;
end;
$$;
