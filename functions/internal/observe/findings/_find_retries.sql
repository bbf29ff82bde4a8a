-- A finding for each queue with retries that has a _failing_tenant, and a note for the ten with the most retries.
-- queue_ids: null for all queues. attempts: the _recent_attempts.
create or replace function pgbaton._find_retries(queue_ids integer[], attempts pgbaton.attempt_sample[], at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_causes constant pgbaton.failure_cause[] := array(
        select c from pgbaton._failure_causes(queue_ids, 'retry', null, at) as c
    );
    v_failed constant pgbaton.attempt_sample[] := case when v_causes <> '{}' then
        array(select a from unnest(attempts) as a where a.outcome = 'failed')
    end;
    v_queue record;
    v_must_wait boolean;
    v_is_delayed boolean;
    v_tenant pgbaton.finding;
begin
    for v_queue in
        select
            c.queues[1] as queue, sum(c.jobs)::bigint as jobs, max(c.last_failed_at) as last_at,
            (array_agg(coalesce(c.last_error, c.cause) order by c.jobs desc, c.cause))[1] as error,
            bool_or(pgbaton._is_overload(c.last_error)) as has_overload,
            (select q.id from pgbaton.queue as q where q.name = c.queues[1]) as id,
            row_number() over (order by sum(c.jobs) desc, c.queues) as rank
        from unnest(v_causes) as c
        group by c.queues
    loop
        v_tenant := pgbaton._failing_tenant(v_queue.id, v_queue.queue, v_failed, at);
        if v_tenant.kind is not null then
            return next v_tenant;
        end if;
        continue when v_tenant.kind is not null or v_queue.rank > 10;
        -- No advice may run a job again that kills workers.
        v_must_wait := v_queue.jobs > 1 and v_queue.last_at > at - interval '5 minutes'
            or exists (select from pgbaton._find_crashing_jobs(at, array[v_queue.id]));
        v_is_delayed := exists (select from pgbaton._delayed_spans(v_queue.id, '{retry}', 1));
        return next pgbaton._finding(
            'retries', v_queue.queue, null,
            format(
                '%s%s of %s %s being retried', case when v_queue.jobs > 500 then 'About ' end,
                pgbaton._count_text(v_queue.jobs, 'job'), pgbaton._subject_text(v_queue.queue),
                case v_queue.jobs when 1 then 'is' else 'are' end
            ),
            jsonb_build_object('jobs', v_queue.jobs, 'has_overload', v_queue.has_overload),
            'The last failure was ' || pgbaton._duration_text(at - v_queue.last_at) || ' ago.',
            case
                when v_must_wait then 'They retry by themselves, so fix the cause first. Only then end their delay.'
                when v_is_delayed then 'If the cause is gone, end their delay.'
            end,
            case when v_must_wait then 'find_jobs' when v_is_delayed then 'act_on_jobs' end,
            case when v_must_wait then '{}' else jsonb '{"action": "reschedule"}' end
            || pgbaton._job_search(jsonb_build_object('queue', v_queue.queue, 'states', array['retry'])),
            v_queue.error
        );
    end loop;
end;
$$;
