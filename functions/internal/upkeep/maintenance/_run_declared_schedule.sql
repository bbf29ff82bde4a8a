-- Enqueues the due jobs of a locked schedule, and returns how long the caller should wait before the next call. After a
-- failure, or while a run waits for its key, the schedule stays due.
create or replace function pgbaton._run_declared_schedule(schedule pgbaton.schedule, at timestamptz)
returns interval
language plpgsql volatile
as $$
declare
    v_failure jsonb;
begin
    if schedule.is_paused then
        return least(pgbaton._cron_interval(schedule.cron), '1 minute');
    end if;
    if schedule.next_run_at <= at then
        v_failure := pgbaton._try_task('run_schedule', at, schedule.name) #> '{failed, run_schedule}';
    end if;
    if v_failure is not null then
        update pgbaton.schedule as s set last_error = v_failure ->> 'message' where s.name = schedule.name;
        return interval '5 seconds';
    end if;
    return (
        select case
            when s.held_run_at = s.next_run_at then least(greatest((at - s.next_run_at) / 10, '0.5 s'), '5 s')
            else least(greatest(s.next_run_at - at, '0'), '1 minute')
        end
        from pgbaton.schedule as s where s.name = schedule.name
    );
end;
$$;
