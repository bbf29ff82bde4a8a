-- The jobs of these history rows that have a live child, whether or not it still waits.
create or replace function pgbaton._parents_of_live_jobs(spans pgbaton.job_history[])
returns bigint[]
language plpgsql stable
as $$
begin
    return array(
        select p.parent_id
        from unnest(spans) as s
        cross join lateral (
            select distinct e.parent_id from pgbaton.job_edge as e
            where e.parent_id between s.lo and s.hi
                and exists (select from pgbaton.span as c where pgbaton._covers(c.lo, c.hi, e.child_id) offset 0)
        ) as p
    );
end;
$$;
