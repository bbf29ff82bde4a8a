-- Those of the locked dead letters for which _superseded_by finds no successor, in the given order.
create or replace function pgbaton._without_superseded(job_ids bigint[], is_in_place boolean)
returns bigint[]
language plpgsql volatile
as $$
begin
    if not pgbaton._has_dependencies_or_limits() then
        return job_ids;
    end if;
    return array(
        select i.id from unnest(job_ids) with ordinality as i (id, ordinal)
        cross join lateral (select n from only pgbaton.span as n where n.lo = i.id offset 0) as s (span)
        where pgbaton._superseded_by(s.span, is_in_place) is null
        order by i.ordinal
    );
end;
$$;
