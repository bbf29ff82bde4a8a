-- Enqueues a schedule's job now, even if the schedule is paused, and returns its id. If the queue's policy allows no
-- further job of its key, returns the id of the schedule's own job that has the key.
-- name: the schedule's name.
-- Raises PB006 (another job has the key), PB009, or 22023 if there is no such schedule or its queue no longer accepts
-- its job.
create or replace function pgbaton.run_schedule(name text)
returns bigint
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue text;
    v_schedule pgbaton.schedule;
begin
    perform pgbaton._require_all_queues('operate');
    v_queue := (
        select q.name from pgbaton.schedule as s inner join pgbaton.queue as q on q.id = s.queue_id
        where s.name = run_schedule.name
    );
    if v_queue is not null then
        perform pgbaton._lock_queue_shared(v_queue, 'operate');
    end if;
    select s.* into v_schedule from pgbaton.schedule as s where s.name = run_schedule.name for update;
    if not found then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('schedule %s does not exist', pgbaton._quoted(name)),
            hint = 'pgbaton.list_schedules() shows the existing schedules.';
    end if;
    v_schedule.next_run_at := pgbaton._now();  -- for the job only
    v_schedule.held_run_at := '-infinity';  -- ahead of the runs that wait for the key
    v_schedule := pgbaton._enqueue_scheduled(v_schedule, pgbaton._now());
    if v_schedule.held_run_at is not null then
        raise exception using
            errcode = 'PB006',
            message = format('schedule "%s" cannot run now: another job has its key', v_schedule.name),
            hint = 'Run it again when that job has finished. pgbaton.get_key() shows the job.';
    elsif v_schedule.last_error is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('schedule "%s" cannot run: %s', name, v_schedule.last_error),
            hint = 'Its queue has changed. Recreate the schedule with pgbaton.create_schedule().';
    end if;
    update pgbaton.schedule as s
    set last_run_at = v_schedule.last_run_at, last_job_id = v_schedule.last_job_id, last_error = null
    where s.name = v_schedule.name;
    perform pgbaton._audit(
        'run_schedule', v_queue, v_schedule.last_job_id,
        (select j.singleton_key from pgbaton.job as j where j.id = v_schedule.last_job_id), name
    );
    return v_schedule.last_job_id;
end;
$$;
