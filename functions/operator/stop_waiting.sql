-- Lets a job run as if all jobs that it waits for had completed, and records the reason in the audit log. Use it when a
-- parent was cancelled or deleted. The order of its key and its run_at still apply.
-- Raises PB001, PB002 (no such job in the queue), PB003 (waiting for no job, running or finished), PB009 or 22004.
create or replace function pgbaton.stop_waiting(queue text, job_id bigint, reason text default null)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_span constant pgbaton.span := pgbaton._detach_operator_job(
        queue, job_id, array['pending', 'waiting']::pgbaton.job_state[], 'stop_waiting'
    );
    v_wait pgbaton.job_wait;
begin
    select w.* into v_wait from pgbaton.job_wait as w where w.child_id = stop_waiting.job_id limit 1;
    if not found then
        raise exception using
            errcode = 'PB003',
            message = format('job %s waits for no other job', job_id),
            hint = case
                when v_span.run_at > pgbaton._now()
                    then format('To end its delay, call pgbaton.reschedule_job(%L, %s). ', queue, job_id)
                else ''
            end || format('Call pgbaton.why_not_running(%s) for details.', job_id);
    end if;
    delete from pgbaton.job_wait as w where w.child_id = stop_waiting.job_id;
    perform pgbaton._reschedule_spans(array[v_span], greatest(v_wait.run_at, pgbaton._now()));
    perform pgbaton._audit('stop_waiting', queue, job_id, v_span.singleton_key, reason);
end;
$$;
