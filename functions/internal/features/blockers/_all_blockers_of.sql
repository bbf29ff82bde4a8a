-- The transitive closure of _blockers_of for these jobs, without duplicates. A job on a cycle is its own blocker.
create or replace function pgbaton._all_blockers_of(job_ids bigint[])
returns setof bigint
language plpgsql volatile
as $$
begin
    return query
    with recursive upstream as (
        select b.blocker_id from unnest(job_ids) as j (id) cross join lateral pgbaton._blockers_of(j.id) as b
        union
        select b.blocker_id from upstream as u cross join lateral pgbaton._blockers_of(u.blocker_id) as b
    )
    select u.blocker_id from upstream as u;
end;
$$;
