-- The outcomes of the jobs outside a run that its duplicate rows stand for. The key, payload and tenant are left out,
-- since another producer may have enqueued them. A job has no state unless the caller may monitor its queue, or
-- enqueued it in another run.
create or replace function pgbaton._run_duplicates(run_id text, queue_ids integer[], first_id bigint, last_id bigint)
returns setof pgbaton.run_outcome
language plpgsql stable
as $$
declare
    v_own constant int8multirange := (
        select coalesce(range_agg(int8range(r.lo, r.hi, '[]')), '{}')
        from pgbaton.enqueue_range as g
        cross join lateral unnest(g.los, g.his) as r (lo, hi)
        where g.run_id = _run_duplicates.run_id
    );
begin
    return query
    with readable as materialized (
        select q.queue_id, pgbaton._readable_jobs(q.queue_id) as ids
        from (
            select distinct n.queue_id from pgbaton.enqueue_duplicate as n
            where n.run_id = _run_duplicates.run_id and n.job_id between first_id and last_id
        ) as q
    )
    select
        d.job_id, (select q.name from pgbaton.queue as q where q.id = d.queue_id), d.part, null::text, null::jsonb,
        s.state, s.resolution, s.attempt, s.claimed_at, s.ended_at, e.last_error, e.result, d.dedup_id, null::text
    from (
        select n.job_id, n.queue_id, n.dedup_id, min(n.part) as part from pgbaton.enqueue_duplicate as n
        where n.run_id = _run_duplicates.run_id and n.job_id between first_id and last_id and not n.job_id <@ v_own
            and (queue_ids is null or n.queue_id = any (queue_ids))
        group by n.job_id, n.queue_id, n.dedup_id
    ) as d
    left join lateral (
        (
            select
                n.state, null::text as resolution, n.attempt, n.claimed_at,
                case when n.state = 'failed' then n.changed_at end as ended_at
            from pgbaton.span as n
            where pgbaton._covers(n.lo, n.hi, d.job_id)
        )
        union all
        (
            select n.state, n.resolution, n.attempt, n.claimed_at, n.finished_at from pgbaton.job_history as n
            where pgbaton._covers(n.lo, n.hi, d.job_id)
            order by n.lo desc
            limit 1
        )
        limit 1
    ) as s on (select d.job_id <@ r.ids from readable as r where r.queue_id = d.queue_id)
    -- Only for jobs that still exist: a row of job_report can outlive its job, as after drop_queue.
    left join lateral (
        select n.last_error, n.result from pgbaton.job_report as n where n.job_id = d.job_id and s.state is not null
        offset 0
    ) as e on true
    order by d.job_id;
end;
$$;
