-- _run_declared_schedule for a worker that also runs the jobs. The times are those of the current definition.
-- own: the locked schedule with the job that this worker declares, which is stored before anything is enqueued.
-- is_current: whether this worker declares the current definition.
create or replace function pgbaton._run_worker_schedule(own pgbaton.schedule, is_current boolean, at timestamptz)
returns interval
language plpgsql volatile
as $$
declare
    -- The workers of the current definition get the first chance.
    v_delay constant interval := case when is_current then interval '0' else interval '0.5 seconds' end;
begin
    if own.is_paused then
        return pgbaton._run_declared_schedule(own, at);
    elsif not is_current and own.next_run_at + v_delay > at then
        return least(own.next_run_at + v_delay - at, '1 minute');
    end if;
    update pgbaton.schedule as s
    set queue_id = own.queue_id, payload = own.payload, priority = own.priority, singleton_key = own.singleton_key,
        job_type = own.job_type, tags = own.tags, options = own.options, expires_in = own.expires_in
    where s.name = own.name
        and (s.queue_id, s.payload, s.priority, s.singleton_key, s.job_type, s.tags, s.options, s.expires_in)
        is distinct from (
            own.queue_id, own.payload, own.priority, own.singleton_key, own.job_type, own.tags, own.options,
            own.expires_in
        );
    return least(pgbaton._run_declared_schedule(own, at) + v_delay, '1 minute');
end;
$$;
