-- The earliest _ready_since of the _first_ready_jobs of a queue; null if it has none.
create or replace function pgbaton._queue_ready_since(queue pgbaton.queue)
returns timestamptz
language plpgsql volatile
as $$
declare
    v_job record;
    v_since timestamptz;
begin
    for v_job in select j.* from pgbaton._first_ready_jobs(queue) as j order by j.since loop
        exit when v_job.since >= v_since;  -- no job is ready before it is due
        v_since := least(v_since, pgbaton._ready_since(v_job.job_id, queue.id, v_job.held_key, v_job.since));
    end loop;
    return v_since;
end;
$$;
