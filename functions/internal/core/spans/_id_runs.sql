-- Groups the positive ids into runs of consecutive ids, so that each run needs one index scan. Must stay inlinable.
create or replace function pgbaton._id_runs(job_ids bigint[])
returns table (first bigint, last bigint)
language sql immutable parallel safe
as $$
    select min(i.id), max(i.id)
    from (
        select j.id, j.id - dense_rank() over (order by j.id) as run from unnest(job_ids) as j (id) where j.id > 0
    ) as i
    group by i.run
$$;
