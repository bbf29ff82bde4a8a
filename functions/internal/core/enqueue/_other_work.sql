-- How the job of a dedup id differs from a new job in this lane: 'job type' or 'tenant'. Returns no row if both are the
-- same work, or if the id has no job. A new job without a type names no other task, so it may repeat a job of any type,
-- but not replace it. Must stay inlinable.
create or replace function pgbaton._other_work(
    queue_id integer, dedup_id text, lane_id integer, replaces boolean default false
)
returns table (job_id bigint, difference text)
language sql stable
as $$
    select d.job_id, case when h.tenant <> n.tenant then 'tenant' else 'job type' end
    from (
        select o.job_id, o.erased_job_type, o.erased_tenant,
            (select j.lane_id from pgbaton.job as j where j.id = o.job_id) as lane_id
        from pgbaton.dedup as o
        where o.queue_id = _other_work.queue_id and o.dedup_id = _other_work.dedup_id and o.job_id <> 0
        offset 0
    ) as d
    cross join lateral (
        select l.job_type, pgbaton._tenant_of(l.tags) as tenant from pgbaton.lane as l
        where l.id = d.lane_id and d.lane_id <> _other_work.lane_id
        union all
        select d.erased_job_type, d.erased_tenant where d.lane_id is null
        offset 0
    ) as h
    cross join lateral (
        select l.job_type, pgbaton._tenant_of(l.tags) as tenant from pgbaton.lane as l
        where l.id = _other_work.lane_id and h.job_type is not null
        offset 0
    ) as n
    where h.tenant <> n.tenant or h.job_type <> n.job_type and (n.job_type <> '' or replaces)
$$;
