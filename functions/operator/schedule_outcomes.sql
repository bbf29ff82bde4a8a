-- How the latest runs of each schedule ended, ordered by name.
-- job_id: the last run that has finished or become a dead letter, with its state, resolution and last error; null if
-- none is found. expired_runs: how many runs in a row have expired, up to that one.
-- Reads the schedule's last job, and the last 100 finished jobs of its type, priority and tags.
create or replace function pgbaton.schedule_outcomes()
returns setof pgbaton.schedule_outcome
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('operate');
    v_schedule pgbaton.schedule;
    v_run record;
    v_row pgbaton.schedule_outcome;
begin
    for v_schedule in
        select s.* from pgbaton.schedule as s where v_allowed is null or s.queue_id = any (v_allowed) order by s.name
    loop
        v_row := null;
        v_row.name := v_schedule.name;
        v_row.expired_runs := 0;
        for v_run in select r.* from pgbaton._ended_runs(v_schedule) as r order by r.job_id desc loop
            if v_row.job_id is null then
                v_row.job_id := v_run.job_id;
                v_row.state := v_run.state;
                v_row.resolution := v_run.resolution;
                v_row.error_message := case
                    when v_run.state <> 'completed' then pgbaton._last_attempt_error(v_run.job_id)
                end;
            end if;
            exit when v_run.resolution is distinct from 'expired' or v_run.state = 'failed';
            v_row.expired_runs := v_row.expired_runs + 1;
        end loop;
        return next v_row;
    end loop;
end;
$$;
