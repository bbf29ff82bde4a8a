-- Translates the times in a filter into bounds on the column day and on job ids. Reads all live spans if the filter
-- limits the days; otherwise only its last_id bounds the ids.
create or replace function pgbaton._search_bounds(filter jsonb)
returns pgbaton.search_bounds
language plpgsql stable
set timezone = 'UTC'
as $$
declare
    v_first constant date := coalesce(pgbaton._day((filter ->> 'created_after')::timestamptz), '-infinity');
    v_last constant date := least(
        pgbaton._day((filter ->> 'created_before')::timestamptz),
        pgbaton._day((filter ->> 'ended_before')::timestamptz), 'infinity'
    );
    v_bounds pgbaton.search_bounds;
begin
    v_bounds.first_day := v_first;
    v_bounds.last_day := v_last;
    v_bounds.last_id := (filter -> 'last_id')::bigint;
    if v_first = '-infinity' and v_last = 'infinity' then
        return v_bounds;
    end if;
    -- Ids rise with time only within a session, so this reads the first and last entry of every day of history.
    with recursive stored as (
        (
            select h.day, h.lo from pgbaton.job_history as h
            where h.day between v_first and v_last
            order by h.day, h.lo
            limit 1
        )
        union all
        select n.day, n.lo
        from stored as s
        cross join lateral (
            select h.day, h.lo from pgbaton.job_history as h
            where h.day > s.day and h.day <= v_last
            order by h.day, h.lo
            limit 1
        ) as n
    )
    select coalesce(min(e.lo), 9223372036854775807), least(coalesce(max(e.hi), 0), v_bounds.last_id)
    into v_bounds.first_id, v_bounds.last_id
    from (
        select s.lo, (
            select h.hi from pgbaton.job_history as h where h.day <= s.day order by h.day desc, h.lo desc limit 1
        ) as hi
        from stored as s
        union all
        select s.lo, s.hi from pgbaton.span as s where s.day between v_first and v_last
    ) as e;
    return v_bounds;
end;
$$;
