-- The check of health() on repeated snoozes that hold up other jobs. queue_ids: null for all queues.
create or replace function pgbaton._health_of_snoozes(at timestamptz, queue_ids integer[])
returns table (check_name text, is_warn boolean, is_bad boolean, detail text)
language plpgsql volatile
as $$
declare
    v_max_wait constant interval := coalesce(pgbaton._longest_wait(), '15 minutes');
    v_before constant timestamptz := pgbaton._long_ago(at);
    v_found text[];
begin
    select array_agg(format('%s since %s%s', f.subject, f.since, f.note) order by f.since, f.subject) into v_found
    from (
        select
            format('key "%s" of queue "%s"', pgbaton._truncate_text(k.singleton_key, 100), q.name) as subject, k.since,
            format(' (job %s, snoozed %s times)', k.job_id, k.snoozes) as note
        from pgbaton._snoozed_holders(array(
            select n.id from pgbaton.queue as n
            where n.policy = 'fifo' and (queue_ids is null or n.id = any (queue_ids))
        ), at) as k
        cross join lateral (select n.name from pgbaton.queue as n where n.id = k.queue_id offset 0) as q
        union all
        select
            concat('tenant "' || nullif(t.tenant, '') || '" of ', format('queue "%s"', (q.queue).name)), t.since,
            -- Only five are shown.
            case when rank() over (order by t.since, t.queue_id, t.tenant) <= 5 then
                ' (last paused by job ' || pgbaton._pausing_job(q.queue, t.tenant) || ')'
            end
        from pgbaton._snoozed_tenants(at, v_before, queue_ids) as t
        cross join lateral (select n from pgbaton.queue as n where n.id = t.queue_id offset 0) as q (queue)
    ) as f
    where f.since < v_before;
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
