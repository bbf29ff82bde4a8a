-- The live jobs that a job supersedes and has not gone ahead of, even if it has been cancelled or has expired since.
-- Must stay inlinable.
create or replace function pgbaton._awaited_predecessors(job_id bigint)
returns table (id bigint)
language sql stable
as $$
    select e.parent_id
    from (select n.on_failed from pgbaton.job_wait as n where n.child_id = _awaited_predecessors.job_id limit 1) as w
    cross join lateral (
        select n.parent_id from pgbaton.job_edge as n
        where n.child_id = _awaited_predecessors.job_id and w.on_failed = 'supersede'
        offset 0
    ) as e
    where (pgbaton._live_span(e.parent_id)).lo is not null
$$;
