-- Moves the times of a schedule back after the clock was set back.
create or replace function pgbaton._task_repair_schedule_times(at timestamptz, schedule_name text)
returns void
language plpgsql volatile
as $$
begin
    update pgbaton.schedule as s
    set next_run_at = least(s.next_run_at, pgbaton._cron_next(s.cron, s.time_zone, at)),
        last_run_at = least(s.last_run_at, at)
    where s.name = schedule_name;
end;
$$;
