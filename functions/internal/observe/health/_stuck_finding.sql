-- The finding for a cause of _stuck_jobs other than a failure. amount: of jobs or keys. job_id: the first of them.
create or replace function pgbaton._stuck_finding(
    cause text, queue_id integer, amount bigint, job_id bigint, holds_key boolean
)
returns pgbaton.finding
language plpgsql volatile
as $$
declare
    v_queue constant text := (select q.name from pgbaton.queue as q where q.id = queue_id);
    v_where constant text := pgbaton._subject_text(v_queue);
    v_key constant text := case when cause = 'paused key' then (pgbaton._live_span(job_id)).held_key end;
    v_declared constant interval := case when cause = 'paused queue' then pgbaton._own_longest_wait(queue_id) end;
    -- An undeclared pause of more than an hour may have been forgotten.
    v_is_overdue constant boolean := case when cause = 'paused queue' then (
        select pgbaton._now() - max(c.at) < coalesce(v_declared, '1 hour') from pgbaton._latest_changes(v_queue) as c
        where (select a.action from pgbaton.audit as a where a.id = c.audit_id) = 'pause_queue'
    ) is not true end;
    v_parent constant pgbaton.wait_cause := case
        when cause in ('blocked', 'cycle') then pgbaton._cause_of_parent(job_id)
    end;
begin
    return case cause
        when 'paused queue' then pgbaton._finding(
            cause, v_queue, null, format('Queue %s is paused, and jobs are waiting', pgbaton._quoted(v_queue)),
            advice => 'Resume it once the reason for the pause is gone.', action => 'resume_queue',
            arguments => jsonb_build_object('queue', v_queue), is_alert => v_is_overdue,
            severity => case when v_declared is not null and not v_is_overdue then 'info' end
        )
        when 'paused key' then pgbaton._finding(
            cause, v_queue, null,
            format('Jobs are waiting in %s of %s', pgbaton._count_text(amount, 'paused key'), v_where),
            jsonb_build_object('singleton_key', v_key), advice => 'Resume each once the reason for its pause is gone.',
            action => 'resume_key', arguments => jsonb_build_object('queue', v_queue, 'singleton_key', v_key)
        )
        else pgbaton._finding(
            'blocked jobs', v_queue, null,
            format(
                '%s of %s cannot run: %s', pgbaton._count_text(amount, 'job'), v_where,
                case cause when 'cycle' then 'dependencies form a cycle' else 'a parent did not complete' end
            ),
            jsonb_build_object('job_id', job_id), case when holds_key then 'This also blocks a key.' end,
            'Repair the parent, stop the waiting, or cancel the jobs.', 'why_not_running',
            jsonb_build_object('job_id', job_id), severity => case when holds_key then 'critical' end,
            is_alert => holds_key, cause => v_parent.headline || '.', error => case
                when v_parent.blocker_id is not null
                    and pgbaton._granted_ids(array[v_parent.blocker_id], 'monitor') <> '{}'
                    then pgbaton._last_attempt_error(v_parent.blocker_id)
            end
        )
    end;
end;
$$;
