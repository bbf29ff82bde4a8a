-- Figures for each job type of all queues (or the named one), the busiest first, up to max_rows (at most 10,000).
-- They cover the last period, and the columns earlier_* cover one of the same length in the past. backlog (ready,
-- behind their key or waiting for a retry), running and last_enqueued_at are as of the period's end. The means are of
-- completed jobs: from being due to the last claim, and from then to the end.
-- Jobs that retention has deleted do not count.
-- period: the length of both periods.
-- earlier_by: how long ago the earlier period ended; null for just before the last one.
-- lost_leases: attempts that were taken from their worker.
-- scheduled: the jobs that now wait for their start time or their parents.
-- Reads the lanes, the leased jobs, and a bounded sample of the others. is_sampled: the row has estimates.
-- Raises PB001, PB009 or 22023.
create or replace function pgbaton.job_type_stats(
    queue text default null, period interval default '1 hour', earlier_by interval default null,
    max_rows integer default 1000
)
returns setof pgbaton.job_type_stat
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
    with estimated as materialized (
        select coalesce(a.queue_id, 0) as queue_id, a.job_type from unnest(v_attempts) as a where a.outcome is null
    )
    select
        q.queue, name, coalesce(t.backlog, 0), coalesce(n.running, 0), coalesce(n.completed, 0),
        coalesce(n.failed_attempts, 0), coalesce(n.lost_leases, 0), n.mean_wait_seconds, n.mean_run_seconds,
        greatest(t.last_enqueued_at, n.last_enqueued_at),
        coalesce(t.earlier_backlog, 0) + coalesce(e.backlog, 0), coalesce(e.running, 0), coalesce(e.completed, 0),
        coalesce(e.failed_attempts, 0), coalesce(e.lost_leases, 0), e.mean_wait_seconds, e.mean_run_seconds,
        greatest(t.earlier_last_enqueued_at, e.last_enqueued_at), coalesce(t.scheduled, 0),
        (
            t.is_sampled or t.lacks_tenants and e.last_enqueued_at is null
            or (queue_id, name) in (select s.queue_id, s.job_type from estimated as s where s.job_type is not null)
            or array[0, queue_id] && array(select s.queue_id from estimated as s where s.job_type is null)
        ) is true
    from pgbaton._job_types(v_queue_ids, v_now - v_shift) as t (queue_id, name)
    full join pgbaton._attempt_figures(v_attempts, false, v_now, period, true) as n using (queue_id, name)
    full join pgbaton._attempt_figures(v_attempts, false, v_now - v_shift, period, false) as e using (queue_id, name)
    cross join lateral (select o.name as queue from pgbaton.queue as o where o.id = queue_id offset 0) as q
    order by
        coalesce(t.backlog, 0) + coalesce(n.running + n.completed + n.failed_attempts + n.lost_leases + e.completed, 0)
        desc, 1, 2
    limit max_rows;
end;
$$;
