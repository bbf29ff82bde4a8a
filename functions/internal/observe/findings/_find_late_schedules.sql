-- Findings on up to five schedules of each queue that are overdue, or whose last job was refused.
create or replace function pgbaton._find_late_schedules(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    -- Maintenance runs once a minute, so a schedule may be that late.
    v_late constant timestamptz := greatest(pgbaton._long_ago(at), at - interval '2 minutes');
begin
    return query
    select f.*
    from (
        select
            n.*, n.next_run_at < v_late as is_overdue,
            row_number() over (partition by n.queue_id order by n.next_run_at, n.name) as place
        from pgbaton.schedule as n
        where not n.is_paused and (queue_ids is null or n.queue_id = any (queue_ids))
            -- A schedule whose job was refused advances to its next run without a job.
            and (n.next_run_at < v_late or n.last_error is not null and n.next_run_at > at)
            -- _find_skipped_runs reports a run that waits for its key.
            and (n.held_run_at is distinct from n.next_run_at or n.declared_at < at - interval '2 minutes')
    ) as s
    cross join lateral pgbaton._finding(
        'schedule', (select q.name from pgbaton.queue as q where q.id = s.queue_id),
        case when s.is_overdue then s.next_run_at end,
        format('Schedule %s ', pgbaton._quoted(s.name)) || case
            when not s.is_overdue then 'could not enqueue its last job'
            else format('is overdue by %s: ', pgbaton._duration_text(at - s.next_run_at))
                || case when s.declared_at is null then 'no maintenance runs' else 'no worker declares it' end
        end,
        jsonb_build_object('schedule', s.name), action => 'list_schedules', is_alert => true, advice => case
            when not s.is_overdue then 'Make the schedule fit its queue again.'
            when s.declared_at is null then 'Start a worker, or run maintenance every minute.'
            else 'A release may have dropped the task or its schedule. Restore it, or delete the schedule.'
        end
    ) as f
    where s.place <= 5
    order by s.next_run_at, s.name;
end;
$$;
