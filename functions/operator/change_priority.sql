-- Changes the priority of an unclaimed, delayed or retrying job. Within a priority, the job keeps its enqueue position.
-- Returns ok, or in_line if other jobs of its key are ahead of it: the order within a key never changes, and the
-- priority applies once the job is next in its key.
-- priority: higher is claimed first.
-- Raises PB001, PB002 (no such job in the queue), PB003 (running, failed or finished), PB009, PB010 (too many lanes),
-- 22004 or 22023.
create or replace function pgbaton.change_priority(queue text, job_id bigint, priority integer)
returns text
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue, 'operate');
    v_span pgbaton.span;
begin
    v_span := pgbaton._detach_operator_job(
        queue, job_id, array['pending', 'waiting', 'retry', 'unknown_retry']::pgbaton.job_state[], 'change_priority'
    );
    perform pgbaton._set_span_priority(v_queue, array[v_span], priority);
    perform pgbaton._audit('change_priority', queue, job_id, v_span.singleton_key, 'to ' || priority);
    return case when v_span.state = 'waiting' then 'in_line' else 'ok' end;
end;
$$;
