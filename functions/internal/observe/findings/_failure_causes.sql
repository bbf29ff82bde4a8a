-- The rows of failure_causes for these queues (null: all).
create or replace function pgbaton._failure_causes(queue_ids integer[], state text, max_jobs integer, at timestamptz)
returns setof pgbaton.failure_cause
language plpgsql stable
as $$
begin
    return query
    with failures (queue_id, job_id, message, failed_at, jobs, held_key) as (
        select f.queue_id, f.lo, r.message, f.ended_at, 1, s.held_key
        from pgbaton._ranges_failed(queue_ids, 'infinity', 9223372036854775807, max_jobs, false) as f
        cross join lateral (select n.held_key from only pgbaton.span as n where n.lo = f.lo offset 0) as s
        left join lateral (
            select left(n.last_error, 1000) as message from pgbaton.job_report as n where n.job_id = f.lo offset 0
        ) as r on true
        where _failure_causes.state = 'failed'
        union all
        select r.*, null from pgbaton._retry_sample(queue_ids) as r where _failure_causes.state = 'retry'
        union all
        select q.id, r.job_id, pgbaton._last_attempt_error(r.job_id), r.expired_at, 1, null
        from unnest(coalesce(queue_ids, array(select n.id from pgbaton.queue as n))) as q (id)
        cross join lateral (
            select n.job_id, n.expired_at from pgbaton.expired_retry as n
            where n.queue_id = q.id and n.has_expired and n.expired_at > at - interval '24 hours'
            order by n.queue_id desc, n.expired_at desc, n.job_id desc
            limit max_jobs
        ) as r
        where _failure_causes.state = 'expired'
    ), messages as materialized (
        -- Equal messages are grouped first, so that each is normalized once.
        select
            f.queue_id, f.message, sum(f.jobs) as jobs, count(f.held_key) as blocked_keys, min(f.failed_at) as first_at,
            max(f.failed_at) as last_at, (array_agg(f.job_id order by f.failed_at desc, f.job_id desc))[1] as last_id
        from failures as f
        group by f.queue_id, f.message
    )
    select
        c.cause collate "default", sum(m.jobs)::bigint, sum(m.blocked_keys)::bigint, array_agg(distinct q.name),
        min(m.first_at), max(m.last_at), (array_agg(m.last_id order by m.last_at desc, m.last_id desc))[1],
        (array_agg(m.message order by m.last_at desc, m.last_id desc))[1]
    from messages as m
    cross join lateral (select n.name from pgbaton.queue as n where n.id = m.queue_id offset 0) as q
    cross join lateral (select pgbaton._error_cause(m.message) as cause offset 0) as c
    group by c.cause, case when _failure_causes.state <> 'failed' then m.queue_id end
    order by 2 desc, c.cause, 4;
end;
$$;
