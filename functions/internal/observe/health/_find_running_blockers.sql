-- A finding for each FIFO queue in which a job has waited too long behind a running one: behind an attempt that does
-- not end, or behind the latest of many that failed. _find_held_keys covers the time between attempts.
-- queue_ids: null for all queues.
create or replace function pgbaton._find_running_blockers(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
declare
    v_before constant timestamptz := pgbaton._long_ago(at);
begin
    return query
    select f.*
    from (
        select distinct on (s.queue_id) s.queue_id, s.lo, s.lane_id, s.held_key, s.worker_id, b.is_failing, b.since
        from pgbaton.held_span as s
        cross join lateral pgbaton._next_in_key(s.queue_id, s.held_key) as n
        cross join lateral (
            select true, pgbaton._first_failure(s.lo) where s.attempt > 1 and n.since < v_before
                and pgbaton._first_failure(s.lo) < v_before and s.claimed_at >= v_before
            union all
            select false, s.claimed_at
            where at - greatest(s.claimed_at, n.since) > coalesce(pgbaton._own_longest_wait(s.queue_id), at - v_before)
        ) as b (is_failing, since)
        where (
            s.held_key is not null and s.policy is null and s.lease_until > at
            and (s.attempt > 1 or s.claimed_at < at - interval '1 minute')
            and (queue_ids is null or s.queue_id = any (queue_ids))
        ) is true
        order by s.queue_id, b.since, s.lo
    ) as h
    cross join lateral (select n.name from pgbaton.queue as n where n.id = h.queue_id offset 0) as q
    cross join lateral (select n.job_type from pgbaton.lane as n where n.id = h.lane_id offset 0) as l
    cross join lateral pgbaton._finding(
        case when h.is_failing then 'blocked keys' else 'long job' end, q.name, h.since,
        format(
            'Job %s of %s has been %s for %s, and holds up key %s', h.lo, pgbaton._subject_text(q.name, l.job_type),
            case when h.is_failing then 'failing' else 'running' end, pgbaton._duration_text(at - h.since),
            pgbaton._quoted(h.held_key)
        ),
        jsonb_build_object(
            'job_id', h.lo, 'job_type', l.job_type, 'singleton_key', h.held_key, 'worker_id', h.worker_id
        ),
        format('It runs on worker %s.', pgbaton._quoted(h.worker_id)),
        case
            when h.is_failing then 'Fix the cause, or cancel the job.'
            else 'If its handler hangs, restart that worker, and give the handler a timeout. If it is meant to take '
                'that long, give the queue its own longest_wait.'
        end,
        'get_job', jsonb_build_object('job_id', h.lo), case when h.is_failing then pgbaton._last_message(h.lo) end,
        severity => 'critical', is_alert => true
    ) as f;
end;
$$;
