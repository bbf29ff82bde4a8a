-- The number of jobs in these spans.
create or replace function pgbaton._count_jobs(spans pgbaton.span[])
returns bigint
language plpgsql immutable
as $$
begin
    if cardinality(spans) = 1 then
        return spans[1].hi - spans[1].lo + 1;
    end if;
    return (select coalesce(sum(((u.s).hi - (u.s).lo + 1)::integer), 0) from (select unnest(spans) as s) as u);
end;
$$;
