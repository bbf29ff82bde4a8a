-- Enqueues a schedule's job for next_run_at, unless the policy leaves it out for the schedule's own last job. Returns
-- the schedule with last_job_id, last_run_at and last_error updated; the caller stores it.
-- The caller sets held_run_at to the run's place in the line for its key. It is returned as null, unless the run has to
-- wait for another job or schedule.
create or replace function pgbaton._enqueue_scheduled(schedule pgbaton.schedule, at timestamptz)
returns pgbaton.schedule
language plpgsql volatile
as $$
declare
    v_schedule pgbaton.schedule := schedule;
    v_queue pgbaton.queue;
    v_key text;
    v_queued_id bigint;
begin
    select q.* into strict v_queue from pgbaton.queue as q where q.id = schedule.queue_id;
    v_key := pgbaton._key_of_run(schedule, v_queue);
    begin
        perform pgbaton._check_key(v_queue, v_key);
        v_schedule.last_error := null;
        v_queued_id := pgbaton._queued_job(v_queue, v_key);
        if v_queued_id is not null and not pgbaton._expire_if_late(v_queued_id) then
            -- A run has no key only if the job without one is the same: see _key_of_run.
            if v_key is not null and v_queued_id is distinct from schedule.last_job_id then
                return v_schedule;
            end if;
            v_schedule.last_job_id := v_queued_id;
        elsif v_queue.policy in ('short', 'stately', 'exclusive')
            and pgbaton._has_earlier_held_run(schedule, v_key, at)
        then
            return v_schedule;
        else
            if not pgbaton._is_read_committed() then
                -- Raises 40001 if set_fifo_mode has moved the queue's spans to other tables since the snapshot.
                perform from pgbaton.queue as q where q.id = v_queue.id for share;
            end if;
            v_schedule.last_job_id := pgbaton._next_job_id();
            perform pgbaton._add_job(
                v_schedule.last_job_id, v_queue,
                pgbaton._lane_id(v_queue, schedule.priority, schedule.job_type, schedule.tags), null, schedule.payload,
                v_key, pgbaton._scheduled_options(schedule),
                pgbaton._add_interval(schedule.next_run_at, schedule.expires_in), schedule.job_type, schedule.tags
            );
        end if;
        v_schedule.last_run_at := at;
    exception
        -- The queue has changed since the schedule was created. That must not stop other schedules.
        when sqlstate 'PB003' or sqlstate 'PB005' or sqlstate 'PB010' then
            v_schedule.last_error := sqlerrm;
    end;
    v_schedule.held_run_at := null;
    return v_schedule;
end;
$$;
