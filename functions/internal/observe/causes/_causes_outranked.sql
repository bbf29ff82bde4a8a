-- The causes that name the jobs that go before a job: those of a higher priority, and those from before the queue had
-- tenants.
create or replace function pgbaton._causes_outranked(job pgbaton.job_info, queue pgbaton.queue)
returns setof pgbaton.cause
language plpgsql volatile
as $$
declare
    v_span constant pgbaton.span := pgbaton._live_span(job.id);
    v_older constant text := 'Jobs from before the queue had tenants go first';
    v_advice constant text := 'A worker that requires the tag of this tenant passes those of other tenants.';
    v_ahead record;
begin
    select
        max(l.priority) as priority,
        bool_or(pgbaton._is_common_lane(w.lane_id) and l.priority = job.priority) as has_older
    into v_ahead
    from pgbaton._first_ready_jobs(queue) as w
    cross join lateral (select n.priority from pgbaton.lane as n where n.id = w.lane_id offset 0) as l;
    if v_ahead.priority > job.priority then
        return next pgbaton._cause(
            'priority', job.id, queue.name,
            format('Job %s has priority %s, and jobs of priority %s go first', job.id, job.priority, v_ahead.priority),
            format(
                'Jobs of priority %s are waiting too, and go before its priority %s. Call pgbaton.change_priority() if '
                'they should not.', v_ahead.priority, job.priority
            ),
            'Raise its priority if they should not.',
            pgbaton._cause_action('change_priority', queue.name, job.id, '{"priority": null}')
        );
    end if;
    if pgbaton._is_tenant_lane(v_span.lane_id) and v_ahead.has_older then
        return next pgbaton._cause(
            'older jobs', job.id, queue.name, v_older,
            format('%s, and no limit of a tenant holds them. %s', v_older, v_advice),
            'No limit of a tenant holds them. ' || v_advice
        );
    end if;
end;
$$;
