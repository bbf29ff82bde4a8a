-- The check of health() on repeated snoozes that hold up other jobs. queue_ids: null for all queues.
create or replace function pgbaton._examine_snoozes(at timestamptz, queue_ids integer[])
returns table (check_name text, is_warn boolean, is_bad boolean, detail text, findings pgbaton.finding[])
language plpgsql volatile
as $$
declare
    v_max_wait constant interval := coalesce(pgbaton._longest_wait(), '15 minutes');
    v_before constant timestamptz := pgbaton._long_ago(at);
    v_found text[];
begin
    select
        array_agg(format('%s since %s%s', f.subject, f.since, f.note) order by f.since, f.subject),
        coalesce((array_agg(pgbaton._finding(
            'snoozes', f.queue, f.since,
            format('Repeated snoozes have held up %s for %s', f.subject, pgbaton._duration_text(at - f.since)),
            f.names || jsonb_build_object('job_id', f.job_id),
            'A snooze uses no attempt, so this lasts until the handler stops snoozing.',
            'Check the service that the job waits for, or cancel the job.',
            case when f.job_id is not null then 'get_job' end, jsonb_build_object('job_id', f.job_id)
        ) order by f.since, f.subject))[:5], '{}')
    into v_found, findings
    from (
        select
            format('key "%s" of queue "%s"', pgbaton._truncate_text(k.singleton_key, 100), q.name) as subject, k.since,
            format(' (job %s, snoozed %s times)', k.job_id, k.snoozes) as note, q.name as queue, k.job_id,
            jsonb_build_object('singleton_key', k.singleton_key) as names
        from pgbaton._snoozed_holders(array(
            select n.id from pgbaton.queue as n
            where n.policy = 'fifo' and (queue_ids is null or n.id = any (queue_ids))
        ), at) as k
        cross join lateral (select n.name from pgbaton.queue as n where n.id = k.queue_id offset 0) as q
        union all
        select
            concat('tenant "' || nullif(t.tenant, '') || '" of ', format('queue "%s"', (q.queue).name)), t.since,
            ' (last paused by job ' || j.job_id || ')', (q.queue).name, j.job_id,
            jsonb_build_object('tenant', nullif(t.tenant, ''))
        from (
            select n.*, rank() over (order by n.since, n.queue_id, n.tenant) as rank
            from pgbaton._snoozed_tenants(at, v_before, queue_ids) as n
        ) as t
        cross join lateral (select n from pgbaton.queue as n where n.id = t.queue_id offset 0) as q (queue)
        -- Only five are shown.
        cross join lateral (
            select case when t.rank <= 5 then pgbaton._pausing_job(q.queue, t.tenant) end offset 0
        ) as j (job_id)
    ) as f
    where f.since < v_before;
    for v_number in 1..cardinality(findings) loop
        findings[v_number].error := pgbaton._last_message((findings[v_number].subject ->> 'job_id')::bigint);
    end loop;
    check_name := 'snoozed jobs';
    is_warn := v_found is not null;
    is_bad := false;
    detail := case
        when not is_warn then format('No repeated snoozes have held up other jobs for %s.', v_max_wait)
        else format(
            'Repeated snoozes have held up other jobs for longer than %s (pgbaton.longest_wait): %s. A snooze uses no '
            'attempt, so this lasts until the handler stops snoozing. Check the service that it waits for, or cancel '
            'the job. With a batch handler, any job of its list may be the cause.',
            v_max_wait, pgbaton._first_five(v_found)
        )
    end;
    return next;
end;
$$;
