-- The causes that name the jobs that go before a job: those of a higher priority, and those from before the queue had
-- tenants.
create or replace function pgbaton._rank_causes(job pgbaton.job_info, span pgbaton.span, queue pgbaton.queue)
returns setof pgbaton.wait_cause
language plpgsql volatile
as $$
declare
    v_ahead record;
begin
    select
        max(l.priority) as priority,
        bool_or(pgbaton._is_common_lane(w.lane_id) and l.priority = job.priority) as has_older
    into v_ahead
    from pgbaton._first_ready_jobs(queue) as w
    cross join lateral (select n.priority from pgbaton.lane as n where n.id = w.lane_id offset 0) as l;
    if v_ahead.priority > job.priority then
        return next pgbaton._wait_cause(
            'priority', job.id, queue.name,
            format('Job %s has priority %s, and jobs of priority %s go first', job.id, job.priority, v_ahead.priority),
            'Raise its priority if they should not.',
            pgbaton._cause_action('change_priority', queue.name, job.id, '{"priority": null}')
        );
    end if;
    if pgbaton._is_tenant_lane(span.lane_id) and v_ahead.has_older then
        return next pgbaton._wait_cause(
            'older jobs', job.id, queue.name, 'Jobs from before the queue had tenants go first',
            'No limit of a tenant holds them. A worker that requires the tag of this tenant passes those of other '
            'tenants.'
        );
    end if;
end;
$$;
