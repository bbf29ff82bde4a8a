-- How alike a type's jobs are, of those enqueued within 20 minutes before job last_id and among the 300 up to it: how
-- often each occurs on average, and the tenant or key that four in five have. All are null for fewer than five jobs.
-- Large payloads are not read, and count as different.
create or replace function pgbaton._compare_jobs(
    queue_id integer, job_type text, last_id bigint, out copies numeric, out tenant text, out singleton_key text
)
language plpgsql stable
as $$
begin
    with jobs as materialized (
        select l.tenant, j.singleton_key, j.lane_id, case
            when pg_column_size(j.payload) < 1000 and pg_column_compression(j.payload) is null
                then jsonb_hash_extended(j.payload, 0) else j.id
        end as content
        from (select n.* from pgbaton.job as n where n.id <= last_id order by n.id desc limit 300) as j
        cross join lateral (select n.* from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
        where l.queue_id = _compare_jobs.queue_id and l.job_type = _compare_jobs.job_type
            and j.created_at >= (select n.created_at - interval '20 minutes' from pgbaton.job as n where n.id = last_id)
    )
    select
        t.jobs::numeric / t.different,
        (select nullif(n.tenant, '') from jobs as n group by n.tenant having count(*) >= 0.8 * t.jobs),
        (select n.singleton_key from jobs as n group by n.singleton_key having count(*) >= 0.8 * t.jobs)
    into copies, tenant, singleton_key
    from (select count(*) as jobs, count(distinct (j.lane_id, j.singleton_key, j.content)) as different from jobs as j)
        as t
    where t.jobs >= 5;
end;
$$;
