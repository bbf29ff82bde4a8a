-- Raises 22023 if a cron expression restricts both the day and the weekday. Schedulers disagree on whether both must
-- match, also for a field such as */2.
create or replace function pgbaton._refuse_day_and_weekday(cron text)
returns void
language plpgsql immutable parallel safe
as $$
declare
    v_cron record;
begin
    if pgbaton._cron_interval(cron) is not null then
        return;
    end if;
    v_cron := pgbaton._cron_parse(cron);
    if v_cron.is_either
        or not (v_cron.days @> array(select generate_series(1, 31)) or v_cron.weekdays @> '{0,1,2,3,4,5,6}')
    then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'the cron expression has both a day and a weekday, which can mean both or either',
            hint = 'For both, number the weekday, as in "0 9 * * TUE#1" for the first Tuesday, or let the job check '
                'the weekday. For either, use two schedules, such as "0 9 1-7 * *" and "0 9 * * TUE".';
    end if;
end;
$$;
