-- The first time after an instant that a cron expression matches in a time zone; null if there is none in 32 years.
-- Daylight-saving changes follow Debian's cron: a fixed time that is skipped runs right after the gap, and one that
-- occurs twice runs the first time. With * as minute or hour, every minute that the clock shows counts. Raises 22004 or
-- 22023.
create or replace function pgbaton._cron_next(cron text, time_zone text, after timestamptz)
returns timestamptz
language plpgsql immutable parallel safe
as $$
declare
    v_every constant interval := pgbaton._cron_interval(cron);
    v_zone constant text := pgbaton._cron_zone(time_zone);
    v_cron record;
    v_local_time constant timestamp := after at time zone v_zone;
    v_day date;
    v_date integer;
    v_weekday integer;
    v_hour integer;
    v_date_matches boolean;
    v_weekday_matches boolean;
    v_next timestamptz;
begin
    if v_every is not null then
        return date_bin(v_every, after, timestamptz 'epoch') + v_every;
    end if;
    v_cron := pgbaton._cron_parse(cron);
    for v_ahead in -1 .. 12000 loop
        v_day := v_local_time::date + v_ahead;
        continue when extract(month from v_day)::integer <> all (v_cron.months);
        v_date := extract(day from v_day);
        v_weekday := extract(dow from v_day);
        v_date_matches := v_date = any (v_cron.days) or (-1 = any (v_cron.days) and extract(day from v_day + 1) = 1);
        v_weekday_matches := array[v_weekday, 10 * ((v_date + 6) / 7) + v_weekday] && v_cron.weekdays;
        continue when not (v_date_matches and v_weekday_matches)
            and not (v_cron.is_either and (v_date_matches or v_weekday_matches));
        foreach v_hour in array v_cron.hours loop
            -- No time zone sets its clocks back by more than two hours.
            continue when v_day + make_time(v_hour, 0, 0) < v_local_time - interval '3 hours';
            exit when v_day + make_time(v_hour, 0, 0) > v_next at time zone v_zone + interval '2 hours';
            select least(v_next, min(i.instant)) into v_next
            from unnest(v_cron.minutes) as m (minute)
            cross join lateral pgbaton._local_time_instants(
                v_day + make_time(v_hour, m.minute, 0), v_zone, v_cron.is_fixed
            ) as i (instant)
            where i.instant > after;
        end loop;
        exit when v_next is not null;
    end loop;
    return v_next;
end;
$$;
