-- Returns the _make_wait of each row, or null if no row has dependencies. Raises 22023, or 22P02 for an invalid array.
-- afters: the parent ids of each row as an array literal. row_nos: the numbers of the rows in messages; by default they
-- count from 1.
create or replace function pgbaton._parse_dependencies(
    afters text[], on_faileds text[], run_ats timestamptz[], row_nos bigint[] default null
)
returns jsonb[]
language plpgsql stable parallel safe
as $$
declare
    v_waits jsonb[];
begin
    if num_nonnulls(afters, on_faileds) = 0 then
        return null;
    end if;
    v_waits := array(
        select pgbaton._make_wait(p.ids, coalesce(u.on_failed, 'wait'), u.run_at)
        from unnest(afters, on_faileds, run_ats) with ordinality as u (after, on_failed, run_at, ordinal)
        cross join lateral (
            select pgbaton._check_after(
                u.after::bigint[], coalesce(u.on_failed, 'wait'),
                row_no => coalesce(row_nos[u.ordinal], u.ordinal)
            ) as ids
        ) as p
        order by u.ordinal
    );
    return case when array_remove(v_waits, null) <> '{}' then v_waits end;
end;
$$;
