-- The latest time of a schedule between due_at and at, found by bisection.
create or replace function pgbaton._cron_latest(cron text, time_zone text, due_at timestamptz, at timestamptz)
returns timestamptz
language plpgsql stable parallel safe
as $$
declare
    v_latest timestamptz := due_at;
    v_bound timestamptz := at;  -- the schedule has no time in (v_bound, at]
    v_middle timestamptz;
    v_next timestamptz;
begin
    while pgbaton._cron_next(cron, time_zone, v_latest) <= at loop
        v_middle := v_latest + make_interval(secs => trunc(extract(epoch from v_bound - v_latest) / 2, 6));
        v_next := pgbaton._cron_next(cron, time_zone, v_middle);
        if v_next <= at then
            v_latest := v_next;
        else
            v_bound := v_middle;
            v_latest := pgbaton._cron_next(cron, time_zone, v_latest);
        end if;
    end loop;
    return v_latest;
end;
$$;
