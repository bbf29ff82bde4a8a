-- The outcomes of the jobs of one of the caller's runs, ordered by id: all of them, or those of a range from
-- spark_ranges. A waiting or running job has no ended_at. The state is null for a job that is past retention or was
-- deleted.
-- duplicates: returns the earlier jobs that the run's duplicate rows stand for instead, once for each dedup_id and
-- without key, payload and tenant. One that no run of your role enqueued looks deleted, unless you may monitor its
-- queue.
-- Raises 42704 (no such run), PB009 (another role enqueued it, and you may not monitor its queue), 22004 or 22023.
create or replace function pgbaton.spark_outcomes(
    run_id text, first_id bigint default 0, last_id bigint default 9223372036854775807, duplicates boolean default false
)
returns setof pgbaton.run_outcome
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._require_run(run_id);
begin
    if duplicates then
        return query select d.* from pgbaton._run_duplicates(run_id, v_queue_ids, first_id, last_id) as d;
        return;
    end if;
    perform pgbaton._require_own_jobs(run_id, v_queue_ids, first_id, last_id);
    return query
    with asked as materialized (
        select g.queue_id, g.part, i.id
        from pgbaton.enqueue_range as g
        cross join lateral unnest(g.los, g.his) as r (lo, hi)
        cross join lateral generate_series(r.lo, r.hi) as i (id)
        where g.run_id = spark_outcomes.run_id and g.lo between first_id and last_id
            and (v_queue_ids is null or g.queue_id = any (v_queue_ids))
    ), found as materialized (
        select s.*, i.id, l.tenant
        from pgbaton._spans_of_run(run_id, v_queue_ids, first_id, last_id) as s
        left join lateral (
            select substr(t.tag, 8) as tenant from pgbaton.lane as n cross join lateral unnest(n.tags) as t (tag)
            where n.id = s.lane_id and t.tag like 'tenant:_%'
            limit 1
        ) as l on true
        cross join lateral generate_series(s.lo, s.hi) as i (id)
    )
    select
        a.id, q.name, a.part, j.singleton_key, j.payload, f.state, f.resolution, f.attempt, f.claimed_at, f.ended_at,
        e.last_error, e.result,
        (
            -- An ordered range, so that the planner cannot read the queue's ids by the primary key.
            select n.dedup_id from pgbaton.dedup as n
            where n.queue_id = a.queue_id and n.job_id between a.id and a.id
            order by n.job_id
            limit 1
        ),
        f.tenant
    from asked as a
    left join found as f on f.id = a.id
    left join lateral (select n.name from pgbaton.queue as n where n.id = a.queue_id offset 0) as q on true
    -- Access check: data is shown only for jobs that _spans_of_run found in the caller's queues. Rows of job and
    -- job_report can outlive their job, as after drop_queue.
    left join lateral (
        select n.singleton_key, n.payload from pgbaton.job as n where n.id = a.id and f.id is not null offset 0
    ) as j on true
    left join lateral (
        select n.last_error, n.result from pgbaton.job_report as n where n.job_id = a.id and f.id is not null offset 0
    ) as e on true
    order by a.id;
end;
$$;
