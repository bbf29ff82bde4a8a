-- The lowest and highest id of the finished jobs whose column day is in this range; null if there are none.
create or replace function pgbaton._history_id_range(
    first_day date, last_day date, out first_id bigint, out last_id bigint
)
language plpgsql stable
as $$
begin
    -- Ids rise with time only within a session, so this reads the first and last index entry of every day.
    with recursive stored as (
        (
            select h.day, h.lo from pgbaton.job_history as h
            where h.day between first_day and last_day
            order by h.day, h.lo
            limit 1
        )
        union all
        select n.day, n.lo
        from stored as s
        cross join lateral (
            select h.day, h.lo from pgbaton.job_history as h
            where h.day > s.day and h.day <= last_day
            order by h.day, h.lo
            limit 1
        ) as n
    )
    select min(e.lo), max(e.hi) into first_id, last_id
    from (
        select s.lo, (
            select h.hi from pgbaton.job_history as h
            where h.day <= s.day
            order by h.day desc, h.lo desc
            limit 1
        ) as hi
        from stored as s
    ) as e;
end;
$$;
