-- Findings on the silent workers that hold jobs, and for each queue the job that a live worker has run longest,
-- if it was claimed before the given time. queue_ids: null for all queues.
create or replace function pgbaton._find_held_jobs(at timestamptz, before timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    return query
    with held as materialized (
        select
            s.queue_id, s.worker_id, min(s.claimed_at) as since,
            (array_agg(s.lo order by s.claimed_at, s.lo))[1] as job_id,
            pgbaton._silent_since(s.worker_id, s.queue_id, '-infinity', at) is not null as is_silent
        from pgbaton.held_span as s
        where s.lease_until > at and (queue_ids is null or s.queue_id = any (queue_ids))
        group by s.queue_id, s.worker_id
    ), found as (
        select distinct on (h.is_silent, case when h.is_silent then h.worker_id else h.queue_id::text end)
            h.*, count(*) over (partition by h.is_silent, h.queue_id) as workers
        from held as h
        where h.is_silent or h.since < before
        order by h.is_silent, case when h.is_silent then h.worker_id else h.queue_id::text end, h.since, h.job_id
    )
    select (z.finding).*
    from (
        select n.*, row_number() over (partition by n.is_silent order by n.since, n.job_id) as rank from found as n
    ) as f
    cross join lateral (select n.name from pgbaton.queue as n where n.id = f.queue_id offset 0) as q
    cross join lateral pgbaton._live_span(f.job_id) as s
    left join lateral (select n.job_type from pgbaton.lane as n where n.id = s.lane_id offset 0) as l on true
    left join lateral (
        select format('The rest of its key %s waits for it.', pgbaton._quoted(s.held_key))
        from pgbaton._next_in_key(s.queue_id, s.held_key)
    ) as k (waits) on true
    left join lateral (
        select n.* from pgbaton._remedy_for_silence(f.worker_id) as n where f.is_silent offset 0
    ) as r on true
    cross join lateral (
        select case
            when f.is_silent then pgbaton._finding(
                'silent worker', q.name, pgbaton._silent_since(f.worker_id, f.queue_id, '-infinity', at),
                format(
                    'Worker %s is silent, and holds jobs of %s', pgbaton._quoted(f.worker_id),
                    pgbaton._subject_text(q.name)
                ),
                jsonb_build_object('worker_id', f.worker_id), 'Its jobs are recovered when their leases expire.',
                coalesce(r.warning, 'If it is dead, release its jobs. If it is alive, they may then run twice.'),
                r.action, r.arguments
            )
            else pgbaton._finding(
                'long job', q.name, f.since,
                format(
                    'Job %s of %s has been running for %s', f.job_id, pgbaton._subject_text(q.name, l.job_type),
                    pgbaton._duration_text(at - f.since)
                ),
                jsonb_build_object('job_id', f.job_id, 'job_type', l.job_type, 'worker_id', f.worker_id),
                format('It runs on worker %s.', pgbaton._quoted(f.worker_id))
                || case when f.workers > 1 then format(' %s workers hold such jobs.', f.workers) else '' end,
                'If its handler hangs, restart that worker, and give the handler a timeout.', 'get_job',
                jsonb_build_object('job_id', f.job_id), cause => k.waits,
                severity => case when k.waits is not null then 'critical' end
            )
        end
        offset 0
    ) as z (finding)
    where f.rank <= 5
    order by f.is_silent desc, f.rank;
end;
$$;
