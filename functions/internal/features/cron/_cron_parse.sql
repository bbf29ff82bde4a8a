-- Parses a cron expression into the values of its fields. Raises 22004 or 22023.
-- days, weekdays: may hold the special values of _cron_field.
-- is_either: a day matches by its date or its weekday; otherwise both must match.
-- is_fixed: neither minute nor hour starts with *, which matters at daylight-saving changes: see _cron_next.
create or replace function pgbaton._cron_parse(
    cron text, out minutes integer[], out hours integer[], out days integer[],
    out months integer[], out weekdays integer[], out is_either boolean, out is_fixed boolean
)
language plpgsql immutable parallel safe
as $$
declare
    v_macros constant jsonb := jsonb '{
        "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
        "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *"
    }';
    v_quartz constant text := 'To convert from Quartz, omit the seconds, write * for ?, and name the weekdays: '
        'Sunday is 0 here and 1 there.';
    v_text constant text := btrim(cron, E' \t');
    v_fields constant text[] := regexp_split_to_array(coalesce(v_macros ->> lower(v_text), v_text), E'[ \t]+');
begin
    if cron is null or cardinality(v_fields) <> 5 then
        raise exception using
            errcode = case when cron is null then 'null_value_not_allowed' else 'invalid_parameter_value' end,
            message = format('cron expression %s does not have five fields', coalesce(pgbaton._quoted(cron), 'null')),
            hint = 'The fields are minute, hour, day of month, month and weekday, for example 0 9 * * MON-FRI. '
                || v_quartz;
    elsif '?' = any (v_fields) then
        raise exception using
            errcode = 'invalid_parameter_value', message = 'cron field "?" is not valid', hint = v_quartz;
    end if;
    minutes := pgbaton._cron_field(v_fields[1], 0, 59);
    hours := pgbaton._cron_field(v_fields[2], 0, 23);
    days := pgbaton._cron_field(v_fields[3], 1, 31, special => 'L');
    months := pgbaton._cron_field(
        v_fields[4], 1, 12, array['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC']
    );
    weekdays := pgbaton._cron_field(v_fields[5], 0, 7, array['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'], '#');
    if 7 = any (weekdays) then
        weekdays := weekdays || 0;  -- Sunday is 0 and 7
    end if;
    -- Only stored schedules restrict both fields. As in cron, either one is then enough.
    is_either := left(v_fields[3], 1) <> '*' and left(v_fields[5], 1) <> '*';
    is_fixed := left(v_fields[1], 1) <> '*' and left(v_fields[2], 1) <> '*';
end;
$$;
