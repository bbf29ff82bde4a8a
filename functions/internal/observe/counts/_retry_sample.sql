-- The jobs of these queues (null: all) that wait for a retry or are running one, each with the failure that it is
-- retried for. Above 500 retries in a queue, or behind 10,000 ready jobs, they are a random sample, and a row stands
-- for jobs of them.
create or replace function pgbaton._retry_sample(queue_ids integer[])
returns table (queue_id integer, job_id bigint, message text, failed_at timestamptz, jobs double precision)
language plpgsql stable
as $$
declare
    v_sample constant integer := 500;
begin
    return query
    with seen as (
        select
            s.queue_id, s.lo, s.state, s.attempt, s.extra_attempts, s.changed_at, s.run_at,
            (s.hi - s.lo + 1)::float8 as jobs
        from pgbaton._retried_spans(queue_ids, 10000) as s
        union all
        -- Finds a few retries at the end of a long backlog.
        select s.queue_id, s.lo, s.state, s.attempt, s.extra_attempts, s.changed_at, s.run_at, s.hi - s.lo + 1
        from (select n.job_id from pgbaton.job_error as n order by n.failed_at desc limit 1000) as e
        cross join lateral (
            select n.* from pgbaton.span as n where pgbaton._covers(n.lo, n.hi, e.job_id) order by n.lo desc limit 1
        ) as s
        union all
        select s.queue_id, s.lo, s.state, s.attempt, s.extra_attempts, s.changed_at, s.run_at, s.jobs
        from pgbaton._sampled_spans() as s
    ), retried as (
        -- A span that was found directly stands for itself, and the sampled pages stand for all others.
        select distinct on (s.lo) s.* from seen as s
        where (queue_ids is null or s.queue_id = any (queue_ids))
            and s.state in ('retry', 'unknown_retry', 'waiting', 'active') and s.attempt > (s.state = 'active')::integer
        order by s.lo, s.jobs
    ), shuffled as (
        select s.*, count(*) over alike as spans, row_number() over (alike order by hashint8(s.lo)) as turn
        from retried as s
        window alike as (partition by s.queue_id, s.jobs, s.extra_attempts is null)
    )
    select s.queue_id, s.lo, e.message, e.failed_at, s.jobs * ((s.spans - s.turn) / v_sample + 1)
    from shuffled as s
    cross join lateral pgbaton._retry_error(s.lo, s.state, s.attempt, s.extra_attempts, s.changed_at, s.run_at) as e
    where s.turn <= v_sample;
end;
$$;
