-- A step of repair_clock: moves the times of a schedule back.
create or replace function pgbaton._maintain_repair_schedule_times(at timestamptz, schedule_name text)
returns jsonb
language plpgsql volatile
as $$
begin
    update pgbaton.schedule as s
    set next_run_at = least(s.next_run_at, pgbaton._cron_next(s.cron, s.time_zone, at)),
        last_run_at = least(s.last_run_at, at)
    where s.name = schedule_name;
    return jsonb '{}';
end;
$$;
