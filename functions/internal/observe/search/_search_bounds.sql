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
    v_stored record;
begin
    v_bounds.first_day := v_first;
    v_bounds.last_day := v_last;
    v_bounds.last_id := (filter -> 'last_id')::bigint;
    if v_first = '-infinity' and v_last = 'infinity' then
        return v_bounds;
    end if;
    v_stored := pgbaton._history_id_range(v_first, v_last);
    select
        least(min(s.lo), v_stored.first_id, 9223372036854775807),
        least(greatest(max(s.hi), v_stored.last_id, 0), v_bounds.last_id)
    into v_bounds.first_id, v_bounds.last_id
    from pgbaton.span as s
    where s.day between v_first and v_last;
    return v_bounds;
end;
$$;
