-- The ids of those jobs that are live, in ascending order. Consecutive ids share one index scan: a scan for each id
-- would reread the dead rows of 64 ids for as long as an old snapshot keeps them.
create or replace function pgbaton._live_ids(job_ids bigint[])
returns bigint[]
language plpgsql volatile
as $$
begin
    return array(
        select generate_series(greatest(s.lo, r.first), least(s.hi, r.last))
        from pgbaton._id_runs(job_ids) as r
        cross join lateral (
            select n.lo, n.hi from pgbaton.span as n where pgbaton._overlaps(n.lo, n.hi, r.first, r.last) offset 0
        ) as s
        order by 1
    );
end;
$$;
