-- The interval of an @every expression, or null for any other expression. Raises 22023.
create or replace function pgbaton._cron_interval(cron text)
returns interval
language plpgsql immutable parallel safe
as $$
declare
    v_part constant text := '([0-9]{1,10}(?:[.][0-9]{1,6})?) *(s|secs?|seconds?|m|mins?|minutes?|h|hours?|d|days?) *';
    v_seconds numeric;
begin
    if cron is null or cron !~* E'^[ \t]*@every' then
        return null;
    end if;
    if cron ~* format(E'^[ \t]*@every +(%s)+$', v_part) then
        select sum(
            m.part[1]::numeric
            * case lower(left(m.part[2], 1)) when 's' then 1 when 'm' then 60 when 'h' then 3600 else 86400 end
        ) into v_seconds
        from regexp_matches(cron, v_part, 'gi') as m (part);
    end if;
    if v_seconds is null or v_seconds not between 1 and 3650 * 86400 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('%s is not a valid interval schedule', pgbaton._quoted(cron)),
            hint = 'Pass 1 second to 3650 days, in seconds, minutes, hours and days, for example @every 1h 30m.';
    end if;
    return make_interval(secs => v_seconds);
end;
$$;
