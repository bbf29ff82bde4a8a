-- Witnesses for _find_waits: one job of each silent worker, and of each worker and queue the job that has run longest,
-- if that is beyond longest_wait. It is an alert once the next job of its key has waited for the queue's longest_wait.
create or replace function pgbaton._lasting_leases(at timestamptz, queue_ids integer[])
returns table (
    queue_id integer, hold text, job_id bigint, since timestamptz, until timestamptz, is_alert boolean, subject jsonb
)
language plpgsql volatile
as $$
declare
    v_before constant timestamptz := pgbaton._long_ago(at);
begin
    return query
    with leases as materialized (
        select s.* from pgbaton.held_span as s
        where (s.claimed_at < greatest(at - interval '1 minute', v_before)) is true
            and (queue_ids is null or s.queue_id = any (queue_ids))
    ), silent as materialized (
        select distinct on (w.worker_id) w.*, t.since
        from (
            select distinct on (s.worker_id, s.queue_id) s.worker_id, s.queue_id, s.lo, s.claimed_at from leases as s
            order by s.worker_id, s.queue_id, s.claimed_at, s.lo
        ) as w
        cross join lateral pgbaton._silent_since(w.worker_id, w.queue_id, w.claimed_at, at) as t (since)
        where t.since is not null
        order by w.worker_id, w.claimed_at, w.lo
    )
    select
        s.queue_id, 'silent worker', s.lo, s.since, null::timestamptz, false,
        jsonb_build_object('worker_id', s.worker_id)
    from silent as s
    union all
    (
        select distinct on (s.queue_id, s.worker_id)
            s.queue_id, 'running', s.lo, s.claimed_at, null::timestamptz, b.is_late, jsonb_build_object(
                'job_type', (select l.job_type from pgbaton.lane as l where l.id = s.lane_id), 'worker_id', s.worker_id,
                'singleton_key', case when n.job_id is not null then s.held_key end
            )
        from leases as s
        left join lateral (
            select k.* from pgbaton._next_in_key(s.queue_id, s.held_key) as k where s.held_key is not null offset 0
        ) as n on true
        cross join lateral (
            select case when n.job_id is null or s.policy is not null then false else
                at - greatest(s.claimed_at, n.since) > coalesce(pgbaton._own_longest_wait(s.queue_id), at - v_before)
            end
            offset 0
        ) as b (is_late)
        where s.lease_until > at
            and (b.is_late or s.claimed_at < v_before and s.worker_id not in (select w.worker_id from silent as w))
        order by s.queue_id, s.worker_id, b.is_late desc, s.claimed_at, s.lo
    );
end;
$$;
