-- Groups by cause the latest max_jobs jobs of a queue that expired after an attempt, and after since.
create or replace function pgbaton._expiry_causes(queue_id integer, since timestamptz, max_jobs integer)
returns table (
    cause text, jobs bigint, first_expired_at timestamptz, last_expired_at timestamptz, last_job_id bigint,
    last_error text
)
language plpgsql stable
as $$
begin
    return query
    with messages as materialized (
        -- Equal messages are grouped first, so that each is normalized once.
        select
            pgbaton._last_attempt_error(r.job_id) as message, count(*) as jobs, min(r.expired_at) as first_at,
            max(r.expired_at) as last_at, (array_agg(r.job_id order by r.expired_at desc, r.job_id desc))[1] as last_id
        from (
            select n.job_id, n.expired_at from pgbaton.expired_retry as n
            where n.queue_id = _expiry_causes.queue_id and n.has_expired and n.expired_at > since
            order by n.queue_id desc, n.expired_at desc, n.job_id desc
            limit max_jobs
        ) as r
        group by 1
    )
    select
        pgbaton._error_cause(m.message) collate "default", sum(m.jobs)::bigint, min(m.first_at), max(m.last_at),
        (array_agg(m.last_id order by m.last_at desc, m.last_id desc))[1],
        (array_agg(m.message order by m.last_at desc, m.last_id desc))[1]
    from messages as m
    group by 1;
end;
$$;
