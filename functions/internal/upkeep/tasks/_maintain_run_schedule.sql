-- A step of run_schedules and of declare_schedule: enqueues the jobs of one schedule that is due, and returns how many
-- times it ran: at most 1000, and fewer if a timeout is near. missed_runs judges each run by the first call that found
-- it due, even if that call had to leave it. A run that has to wait for its key stays due, and is not missed.
create or replace function pgbaton._maintain_run_schedule(at timestamptz, schedule_name text)
returns jsonb
language plpgsql volatile
as $$
declare
    v_deadline timestamptz := pgbaton._deadline(null);
    v_schedule pgbaton.schedule;
    v_late_calls int8multirange;
    v_found_at timestamptz;
    v_due_at timestamptz;
    v_runs bigint := 0;
begin
    select s.* into strict v_schedule from pgbaton.schedule as s where s.name = schedule_name;
    if v_schedule.declared_at is null then
        v_late_calls := pgbaton._late_calls();
    elsif v_schedule.missed_runs = 'skip' then
        v_deadline := null;  -- it has at most a minute's runs, and the next call would skip one that is left
    end if;
    if v_schedule.held_run_at = v_schedule.next_run_at and v_schedule.missed_runs = 'skip' then
        v_schedule.missed_runs := 'coalesce';
    end if;
    while v_schedule.next_run_at <= at and v_runs < 1000 loop
        v_due_at := v_schedule.next_run_at;
        v_found_at := greatest(v_schedule.next_run_at, least(at, pgbaton._from_micros(lower(
            v_late_calls * int8multirange(int8range(pgbaton._micros(v_schedule.next_run_at), null))
        ))));
        if v_schedule.missed_runs = 'coalesce' then
            v_schedule.next_run_at := pgbaton._cron_latest(
                v_schedule.cron, v_schedule.time_zone, v_schedule.next_run_at, v_found_at
            );
        end if;
        -- A run that was found over a minute late counts as missed.
        if v_schedule.missed_runs <> 'skip' or v_schedule.next_run_at > v_found_at - interval '1 minute' then
            v_schedule.held_run_at := v_due_at;
            v_schedule := pgbaton._enqueue_scheduled(v_schedule, at);
            if v_schedule.held_run_at is not null then
                v_schedule.next_run_at := v_due_at;
                exit;
            end if;
            v_runs := v_runs + 1;
        end if;
        v_schedule.next_run_at := pgbaton._cron_next(
            v_schedule.cron, v_schedule.time_zone,
            case v_schedule.missed_runs
                when 'coalesce' then v_found_at
                when 'skip' then greatest(v_schedule.next_run_at, v_found_at - interval '1 minute')
                else v_schedule.next_run_at
            end
        );
        exit when pgbaton._is_past(v_deadline);
    end loop;
    update pgbaton.schedule as s
    set next_run_at = v_schedule.next_run_at, last_run_at = v_schedule.last_run_at,
        last_job_id = v_schedule.last_job_id, last_error = v_schedule.last_error, held_run_at = v_schedule.held_run_at
    where s.name = v_schedule.name;
    return jsonb_build_object('scheduled', v_runs);
end;
$$;
