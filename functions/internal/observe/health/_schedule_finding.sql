-- The finding for a schedule that is overdue, or else whose last job was refused.
create or replace function pgbaton._schedule_finding(schedule pgbaton.schedule, is_overdue boolean, at timestamptz)
returns pgbaton.finding
language plpgsql stable
as $$
begin
    return pgbaton._finding(
        'schedule', (select q.name from pgbaton.queue as q where q.id = schedule.queue_id),
        case when is_overdue then schedule.next_run_at end,
        format('Schedule %s ', pgbaton._quoted(schedule.name)) || case
            when not is_overdue then 'could not enqueue its last job'
            else format('is overdue by %s: ', pgbaton._duration_text(at - schedule.next_run_at))
                || case when schedule.declared_at is null then 'no maintenance runs' else 'no worker declares it' end
        end,
        jsonb_build_object('schedule', schedule.name), action => 'list_schedules', advice => case
            when not is_overdue then 'Make the schedule fit its queue again.'
            when schedule.declared_at is null then 'Start a worker, or run maintenance every minute.'
            else 'A release may have dropped the task or its schedule. Restore it, or delete the schedule.'
        end
    );
end;
$$;
