-- The sorted values that one field of a cron expression matches. names: aliases for lowest, lowest + 1 and so on.
-- special: L admits the last day of the month, returned as -1. # admits the nth weekday of the month, such as TUE#1,
-- returned as 10 * n + weekday. Raises 22023.
create or replace function pgbaton._cron_field(
    field text, lowest integer, highest integer, names text[] default '{}', special text default null
)
returns integer[]
language plpgsql immutable parallel safe
as $$
declare
    v_part text;
    v_match text[];
    v_first integer;
    v_last integer;
    v_values integer[] := '{}';
begin
    foreach v_part in array string_to_array(field, ',') loop
        if special = 'L' and upper(v_part) = 'L' then
            v_values := v_values || -1;
            continue;
        end if;
        v_match := regexp_match(upper(v_part), '^([0-9A-Z]+)#([1-5])$');
        v_first := pgbaton._cron_value(v_match[1], lowest, names);
        if special = '#' and v_first between lowest and highest then
            v_values := v_values || (10 * v_match[2]::integer + v_first % 7);
            continue;
        end if;
        v_match := regexp_match(upper(v_part), '^([*]|[0-9A-Z]+)(?:-([0-9A-Z]+))?(?:/([0-9]+))?$');
        v_first := pgbaton._cron_value(case when v_match[1] = '*' then lowest::text else v_match[1] end, lowest, names);
        v_last := case
            when v_match[2] is not null then pgbaton._cron_value(v_match[2], lowest, names)
            when v_match[1] = '*' or v_match[3] is not null then highest
            else v_first
        end;
        if v_match is null or (v_match[1] = '*' and v_match[2] is not null) or length(v_match[3]) > 3
            or v_match[3]::integer = 0 or v_first is null or v_last is null or v_first < lowest or v_last > highest
            or v_first > v_last
        then
            raise exception using
                errcode = 'invalid_parameter_value',
                message = format('cron field %s is not valid', pgbaton._quoted(field)),
                hint = format(
                    'Use numbers from %s to %s, *, lists (1,2), ranges (1-5) and steps (*/5 or 10-20/2).%s',
                    lowest, highest, case special
                        when 'L' then ' L is the last day of the month.'
                        when '#' then ' TUE#1 to TUE#5 are the first to fifth Tuesday of the month.'
                    end
                );
        end if;
        v_values := v_values || array(select generate_series(v_first, v_last, coalesce(v_match[3]::integer, 1)));
    end loop;
    return array(select distinct u.value from unnest(v_values) as u (value) order by u.value);
end;
$$;
