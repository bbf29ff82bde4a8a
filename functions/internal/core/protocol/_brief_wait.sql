-- The wait after a hand-over: 50 ms, or until a job of these queues is due. The exact answer of _poll_delay would cost
-- a third of the call, and the worker is usually back sooner. Recent maintenance has handled earlier jobs.
create or replace function pgbaton._brief_wait(queue_ids integer[], at timestamptz)
returns interval
language plpgsql stable
as $$
declare
    v_due timestamptz;
begin
    select s.run_at into v_due from only pgbaton.span as s
    where not s.ready and s.state in ('pending', 'retry', 'unknown_retry') and s.queue_id = any (queue_ids)
        and s.run_at between at - pgbaton._recheck_time() and at + interval '0.05 seconds'
    order by s.run_at
    limit 1;
    return case when found then greatest(v_due - at, '0') else '0.05 seconds' end;
end;
$$;
