-- Those of the jobs that other jobs still wait for. Their outcomes must be kept until those jobs are released.
create or replace function pgbaton._awaited_jobs(job_ids bigint[])
returns bigint[]
language plpgsql stable
as $$
begin
    if job_ids = '{}' or not pgbaton._has_dependencies_or_limits() then
        return '{}';
    end if;
    return array(
        select i.id from unnest(job_ids) as i (id)
        where exists (
            select from pgbaton.job_edge as e
            inner join pgbaton.job_wait as w on w.child_id = e.child_id
            where e.parent_id = i.id
            offset 0
        ) or i.id in (
            -- The next claim moves these edges to the replacement or copy.
            select unnest(array[pgbaton._replacement_of(r.parent_id), pgbaton._heir_of(r.parent_id)])
            from pgbaton.baton_release as r
            where r.parent_id is not null and exists (
                select from pgbaton.job_edge as e
                inner join pgbaton.job_wait as w on w.child_id = e.child_id
                where e.parent_id = r.parent_id
                offset 0
            )
        )
    );
end;
$$;
