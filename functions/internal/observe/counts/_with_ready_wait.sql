-- A row of live_stats with its ready_wait, which goes back to the earliest _ready_since of the _first_ready_jobs.
create or replace function pgbaton._with_ready_wait(stat pgbaton.live_stat)
returns pgbaton.live_stat
language plpgsql stable
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue pgbaton.queue;
    v_job record;
    v_since timestamptz;
begin
    if stat.oldest_ready_age is null then
        return stat;
    end if;
    v_queue := pgbaton._require_queue(stat.queue);
    for v_job in select j.* from pgbaton._first_ready_jobs(v_queue) as j order by j.since loop
        exit when v_job.since >= v_since;  -- no job is ready before it is due
        v_since := least(v_since, pgbaton._ready_since(v_job.job_id, v_queue.id, v_job.held_key, v_job.since));
    end loop;
    stat.ready_wait := greatest(pgbaton._now(), v_since) - v_since;
    return stat;
end;
$$;
