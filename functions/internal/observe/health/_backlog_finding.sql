-- The finding for jobs of a queue that have waited under a hold (null: an unknown one). is_late: for longer than
-- _longest_wait. facts: as from _examine_oldest_jobs, about the first job under this hold. lock: from _why_locked.
create or replace function pgbaton._backlog_finding(
    queue text, hold text, wait interval, at timestamptz, is_late boolean, job_type text default null,
    tenant text default null, worker_id text default null, facts jsonb default null, lock text default null
)
returns pgbaton.finding
language plpgsql stable
as $$
declare
    v_names_type constant boolean := hold in ('other jobs', 'other tags', 'list');
    v_finding pgbaton.finding := pgbaton._finding(
        case
            when hold in ('no worker', 'other jobs', 'other tags') then 'no worker'
            when hold in ('queue rate', 'queue concurrency', 'tenant rate', 'tenant concurrency') then 'limit'
            else 'backlog'
        end,
        queue, at - wait, null,
        jsonb_build_object(
            'hold', hold, 'job_type', case when v_names_type then job_type end, 'tenant', tenant,
            'worker_id', worker_id, 'job_id', facts -> 'job_id'
        ),
        detail => concat_ws(' ', facts ->> 'jobs_ahead', lock), action => 'list_workers', is_alert => is_late
    );
    v_reason text;
begin
    select w.reason, w.advice into v_reason, v_finding.advice
    from (
        values
        ('no worker', 'it has no worker', 'Start a worker for this queue.'),
        ('other jobs', 'no worker handles them',
            'Start a worker that does. If the task was renamed, add its old name to its aliases.'),
        ('other tags', 'the workers require other tags', 'Start a worker whose tags match the jobs.'),
        ('list', 'a list does not fill', 'Check the handler''s max_wait, and whether its event loop is blocked.'),
        ('offered', 'a limit is shared with other jobs', 'Raise the limit, or give these jobs a higher priority.'),
        ('idle workers', 'a worker subscribes but does not claim',
            'Its log says if it is stopping or out of memory. Otherwise restart it.'),
        ('next claim', 'no worker has asked for them', 'Check that a worker handles their job types and tags.'),
        ('silent worker', 'a silent worker uses up the limit', 'If that worker is dead, release its jobs.'),
        ('busy workers', 'the workers are busy', 'Add workers or capacity.'),
        ('queue rate', 'the queue is at its rate limit', 'More workers would not help. Raise the limit if you can.'),
        ('tenant rate', 'the tenant is at its rate limit', 'More workers would not help. Raise the limit if you can.'),
        ('queue concurrency', 'the queue is at its concurrency limit',
            'More workers would not help. Raise the limit, unless a running job hangs.'),
        ('tenant concurrency', 'the tenant is at its concurrency limit',
            'More workers would not help. Raise the limit, unless a running job hangs.')
    ) as w (hold, reason, advice)
    where w.hold = _backlog_finding.hold;
    if lock is not null then
        v_finding.cause := 'An open transaction has locked the first job.';
    elsif facts ? 'key' then
        v_finding.cause := format('The first job mostly waited for its key %s.', pgbaton._quoted(facts ->> 'key'));
        v_finding.advice := 'More workers do not speed up one key. Use finer keys, or make its jobs faster.';
    elsif hold = 'busy workers' and facts ? 'total' then
        v_finding.subject := v_finding.subject
            || jsonb_build_object('busy_queue', facts -> 'queue', 'busy_job_type', facts -> 'job_type');
        v_finding.cause := format(
            'They are running %s: %s of %s.', pgbaton._subject_text(facts ->> 'queue', facts ->> 'job_type'),
            facts ->> 'jobs', pgbaton._count_text((facts ->> 'total')::bigint, 'job')
        );
        if facts ->> 'queue' <> queue then
            v_finding.advice := 'Give one of the two queues a queue_capacity, or add workers.';
        elsif facts ->> 'jobs_ahead' is not null then
            v_finding.advice := 'Jobs of a higher priority go first. Raise the priority of these, or add workers.';
        end if;
    end if;
    if hold = 'silent worker' then
        select coalesce(r.warning, v_finding.advice), r.action, r.arguments
        into v_finding.advice, v_finding.action, v_finding.arguments
        from pgbaton._remedy_for_silence(worker_id) as r;
    elsif v_finding.kind = 'limit' then
        v_finding.action := case when tenant is null then 'set_queue_limits' else 'set_tenant_limits' end;
        v_finding.arguments := jsonb_strip_nulls(jsonb_build_object('queue', queue, 'tenant', tenant)) || case
            when hold like '% rate' then jsonb '{"rate_count": null, "rate_interval": null}'
            else '{"max_running": null}'
        end;
    elsif v_finding.kind = 'backlog' and facts ? 'job_id' then
        v_finding.action := 'why_not_running';
        v_finding.arguments := jsonb_build_object('job_id', facts -> 'job_id');
    end if;
    v_finding.headline := format(
        'Jobs of %s%s have waited %s%s',
        case when hold like 'tenant %' then 'tenant ' || pgbaton._quoted(tenant) || ' in ' end,
        pgbaton._subject_text(queue, case when v_names_type then job_type end), pgbaton._duration_text(wait),
        ': ' || v_reason
    );
    return v_finding;
end;
$$;
