-- The figures of job_type_stats by worker, for those that hold a job or have ended an attempt since the earlier period
-- began, even if they have gone. The busiest come first. The parameters are as in job_type_stats.
-- Reads the lanes, the leased jobs, and a bounded sample of the attempts. is_sampled: the row has estimates.
-- Raises PB001, PB009 or 22023.
create or replace function pgbaton.worker_stats(
    queue text default null, period interval default '1 hour', earlier_by interval default null,
    max_rows integer default 1000
)
returns setof pgbaton.worker_stat
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := coalesce(
        pgbaton._queue_filter(queue, 'monitor'), array(select q.id from pgbaton.queue as q)
    );
    v_now constant timestamptz := pgbaton._now();
    v_shift constant interval := coalesce(earlier_by, period);
    v_attempts pgbaton.attempt_sample[];
begin
    perform pgbaton._check_max_rows('max_rows', max_rows, 10000);
    v_attempts := array(select a from pgbaton._compared_attempts(v_queue_ids, v_now, period, v_shift) as a);
    return query
    select
        n.name, n.running, n.completed, n.failed_attempts, n.lost_leases, n.mean_wait_seconds, n.mean_run_seconds,
        e.running, e.completed, e.failed_attempts, e.lost_leases, e.mean_wait_seconds, e.mean_run_seconds,
        n.last_claimed_at, exists (select from unnest(v_attempts) as a where a.outcome is null)
    from pgbaton._attempt_figures(v_attempts, true, v_now, period, true) as n
    inner join pgbaton._attempt_figures(v_attempts, true, v_now - v_shift, period, false) as e on e.name = n.name
    order by n.running + n.completed + n.failed_attempts + n.lost_leases desc, e.completed desc, n.name
    limit max_rows;
end;
$$;
