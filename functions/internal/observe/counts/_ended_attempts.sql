-- The attempts of these queues that ended from since to just before until. Each source of _source_rows is read whole up
-- to 64 rows. The busier ones share max_rows, and are sampled beyond their share. The failures of all queues are
-- one source. If it is sampled, each queue's own jobs supply more, so that a busy queue hides those of no other.
create or replace function pgbaton._ended_attempts(
    queue_ids integer[], since timestamptz, until timestamptz, max_rows integer
)
returns setof pgbaton.attempt_sample
language plpgsql stable
as $$
begin
    return query
    with sources as materialized (
        select s.*, n.rows > 64 as is_busy
        from (
            select
                'history' as source, g.id, coalesce(l.queue_id, -g.id) as queue_id, l.job_type
            from pgbaton._history_groups(queue_ids) as g
            left join lateral (select o.* from pgbaton.lane as o where g.id > 0 and o.id = g.id offset 0) as l on true
            union all
            select 'failed', 0, null, null
            union all
            select 'lost', q.id, q.id, null from unnest(queue_ids) as q (id)
        ) as s
        cross join lateral (
            select count(*) as rows from (select from pgbaton._source_rows(s.source, s.id, since, until) limit 65) as r
        ) as n
        where since < until and n.rows > 0
    ), periods as materialized (
        select s.*, p.*
        from sources as s
        cross join lateral pgbaton._sample_periods(s.source, s.id, since, until, greatest(
            64, max_rows / (select greatest(count(*), 1)::integer from sources as b where b.is_busy),
            -- These hold many job types.
            case
                when s.source = 'failed' then max_rows / 2
                when s.job_type is null then
                    max_rows / (select count(*)::integer + 1 from sources as b where b.is_busy and b.job_type is null)
            end
        )) as p
    ), own_failures as materialized (
        select e.* from pgbaton._errors_of_queues(queue_ids, since, until, 100, 500) as e
        where exists (select from periods as p where p.source = 'failed' and p.weight > 1)
    )
    select
        l.queue_id, l.job_type, r.worker_id, r.outcome, r.lo, (r.hi - r.lo + 1) * r.weight, j.created_at,
        case when r.source = 'history' then greatest(j.created_at, case when r.attempt <= 1 then r.run_at end) end,
        case when r.source = 'history' then greatest(j.created_at, r.run_at) end, r.claimed_at, r.ended_at
    from (
        select p.source, p.queue_id, p.job_type, p.weight, s.*
        from periods as p
        cross join lateral (
            select o.* from pgbaton._source_rows(p.source, p.id, p.starts_at, p.ends_at) as o limit p.row_limit
        ) as s
        -- A failure that was found through its job stands for itself, and the sampled ones for all others.
        where p.source <> 'failed' or (s.lo, s.attempt) not in (select f.job_id, f.attempt from own_failures as f)
        union all
        select
            'failed', null, null, 1, f.job_id, f.job_id, 'failed', f.attempt, f.worker_id, null, f.claimed_at,
            f.failed_at
        from own_failures as f
    ) as r
    -- The last job of a span stands for all of them.
    cross join lateral (select o.created_at, o.lane_id from pgbaton.job as o where o.id = r.hi offset 0) as j
    cross join lateral (
        select r.queue_id, r.job_type where r.job_type is not null
        union all
        select o.queue_id, o.job_type from pgbaton.lane as o where r.job_type is null and o.id = j.lane_id
        offset 0
    ) as l
    where (l.queue_id in (select unnest(queue_ids))) is true
    union all
    -- A row without an outcome is no attempt. It says that the figures of this queue and job type are estimates.
    select p.queue_id, p.job_type, null, null, null, null, null, null, null, null, null
    from periods as p
    where p.weight > 1
    group by p.queue_id, p.job_type;
end;
$$;
