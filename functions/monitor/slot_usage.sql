-- What the live workers are doing: one row for each group of queues that share workers. slots: their total capacity;
-- null if one has not reported its own. queue, job_type: those with the most running jobs; null if no job runs. jobs:
-- how many of these run.
-- running_for: how long the oldest of them has run. usual_run_time: the median of a few earlier jobs of that type, if
-- there are any.
-- is_stalled: every slot has been held for a minute, and for ten times as long as its job usually takes.
-- Reads the workers and the leased jobs. A queue-restricted role gets its queues, and the capacity only of workers that
-- are restricted to them.
-- May be null: slots, queue, job_type, jobs, running_for, usual_run_time.
create or replace function pgbaton.slot_usage()
returns table (
    queues text[], workers integer, slots bigint, used_slots integer, queue text, job_type text, jobs integer,
    running_for interval, usual_run_time interval, is_stalled boolean
)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
begin
    return query
    select
        array(
            select (select q.name from pgbaton.queue as q where q.id = i.id) from unnest(u.queue_ids) as i (id)
            order by 1
        ),
        u.workers, u.slots, u.used_slots, u.queue, u.job_type, u.jobs, u.running_for, u.usual_run_time, u.is_stalled
    from pgbaton._slot_usage(
        coalesce(pgbaton._allowed_queues('monitor'), array(select q.id from pgbaton.queue as q)), pgbaton._now()
    ) as u;
end;
$$;
