-- The run_at with which to insert each row: infinity for a row that waits for other jobs, otherwise its own.
-- waits: the result of _parse_dependencies.
create or replace function pgbaton._initial_run_ats(run_ats timestamptz[], waits jsonb[])
returns timestamptz[]
language plpgsql immutable parallel safe
as $$
begin
    if waits is null then
        return run_ats;
    end if;
    return array(
        select case when u.wait is null then u.run_at else 'infinity' end
        from unnest(run_ats, waits) with ordinality as u (run_at, wait, ordinal)
        order by u.ordinal
    );
end;
$$;
