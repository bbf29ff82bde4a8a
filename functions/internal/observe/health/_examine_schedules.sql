-- The check of health() that finds schedules whose jobs are not being enqueued. queue_ids: null for all queues.
create or replace function pgbaton._examine_schedules(at timestamptz, queue_ids integer[])
returns table (check_name text, is_warn boolean, is_bad boolean, detail text, findings pgbaton.finding[])
language plpgsql stable
as $$
declare
    -- Maintenance runs once a minute, so a schedule may be that late.
    v_late constant timestamptz := at - least(pgbaton._longest_wait(), interval '2 minutes');
    v_found record;
begin
    select
        array_agg(format('"%s" since %s', s.name, s.next_run_at) order by s.next_run_at, s.name)
        filter (where s.next_run_at < v_late and s.declared_at is not null) as declared,
        array_agg(format('"%s" since %s', s.name, s.next_run_at) order by s.next_run_at, s.name)
        filter (where s.next_run_at < v_late and s.declared_at is null) as created,
        -- A schedule whose job was refused advances to its next run without a job.
        array_agg(format('"%s"', s.name) order by s.name)
        filter (where s.last_error is not null and s.next_run_at > at) as refused,
        (array_agg(pgbaton._schedule_finding(s, s.next_run_at < v_late, at) order by s.next_run_at, s.name)
        filter (where s.next_run_at < v_late or s.last_error is not null and s.next_run_at > at))[:5] as findings
    into v_found
    from pgbaton.schedule as s
    where not s.is_paused and (queue_ids is null or s.queue_id = any (queue_ids))
        -- _find_skipped_runs reports a run that waits for its key.
        and (s.held_run_at is distinct from s.next_run_at or s.declared_at < at - interval '2 minutes');

    check_name := 'overdue schedules';
    findings := coalesce(v_found.findings, '{}');
    is_warn := num_nonnulls(v_found.declared, v_found.created, v_found.refused) > 0;
    is_bad := false;
    detail := case when not is_warn then 'No schedule is overdue.' else concat_ws(
        ' ',
        'Overdue periodic tasks: ' || pgbaton._first_five(v_found.declared)
        || '. Start a worker that has the task with its schedule, which a release may have dropped.'
        || ' Call pgbaton.drop_schedule() only if it was removed or renamed on purpose.',
        'Overdue schedules: ' || pgbaton._first_five(v_found.created)
        || '. Start a worker, or call pgbaton.run_maintenance() every minute.',
        'Schedules whose last job was refused: ' || pgbaton._first_five(v_found.refused)
        || '. pgbaton.list_schedules() shows why.'
    ) end;
    return next;
end;
$$;
