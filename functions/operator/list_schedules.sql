-- All schedules, ordered by name: what each enqueues, its next run and how its latest runs ended.
-- Reads each schedule's last job, and the last 100 finished jobs of its type, priority and tags.
create or replace function pgbaton.list_schedules()
returns setof pgbaton.schedule_info
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('operate');
begin
    return query
    select
        s.name, (select q.name from pgbaton.queue as q where q.id = s.queue_id), s.cron, s.time_zone, s.payload,
        s.priority, s.singleton_key, s.job_type, s.tags, s.missed_runs, s.is_paused, s.next_run_at, s.last_run_at,
        s.last_job_id, s.last_error, e.job_id, e.state, e.resolution,
        case when e.state <> 'completed' then pgbaton._last_attempt_error(e.job_id) end, coalesce(e.expired_runs, 0)
    from pgbaton.schedule as s
    left join lateral (
        select r.*, (count(*) filter (where r.is_in_streak) over ())::integer as expired_runs
        from (
            select
                n.*,
                bool_and(n.resolution is not distinct from 'expired' and n.state <> 'failed')
                over (order by n.job_id desc) as is_in_streak
            from pgbaton._ended_runs(s) as n
        ) as r
        order by r.job_id desc
        limit 1
    ) as e on true
    where v_allowed is null or s.queue_id = any (v_allowed)
    order by s.name;
end;
$$;
