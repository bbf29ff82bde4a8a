-- The recorded and the unfinished answers of these jobs. Must stay inlinable.
create or replace function pgbaton._answers_of_jobs(job_ids bigint[])
returns table (address tid, job_id bigint, queue_id integer, row_hash bytea, ordinal integer)
language sql stable
as $$
    select a.ctid, a.job_id, a.queue_id, a.row_hash, a.ordinal from pgbaton.answer as a where a.job_id = any (job_ids)
    union all
    select a.ctid, j.id, a.queue_id, a.row_hash, a.ordinal
    from pgbaton.job as j
    cross join lateral (select n.queue_id from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
    cross join lateral (
        select n.dedup_id from pgbaton.dedup as n where n.queue_id = l.queue_id and n.job_id = j.id offset 0
    ) as d
    cross join lateral (
        select n.ctid, n.* from pgbaton.answer as n
        where n.dedup_id = d.dedup_id and n.queue_id is not distinct from l.queue_id and n.state is null
        offset 0
    ) as a
    where j.id = any (job_ids)
$$;
