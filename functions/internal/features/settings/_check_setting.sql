-- Checks the arguments of set_setting. Raises 22004 or 22023.
create or replace function pgbaton._check_setting(name text, value text, queue text)
returns void
language plpgsql stable
as $$
declare
    v_problem text;
begin
    if name is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'name is null',
            hint = 'Pass longest_wait or max_lost_leases.';
    elsif name = 'longest_wait' then
        v_problem := case
            when value is not null and (length(value) > 100 or pgbaton._positive_interval(value) is null)
                then format('longest_wait is %s, which is not a positive interval', pgbaton._quoted(value))
            when not pgbaton._has_units(value)
                then format('longest_wait is %s, in which a number has no unit', pgbaton._quoted(value))
        end;
    elsif name = 'max_lost_leases' then
        v_problem := case
            when queue is null then 'max_lost_leases needs a queue'
            -- Jobs are isolated after their second loss, so only a third one tells which is at fault.
            when value !~ '^([3-9]|[1-9][0-9]{1,2}|1000)$'
                then format('max_lost_leases is %s, which is not from 3 to 1000', pgbaton._quoted(value))
        end;
    else
        v_problem := format('there is no setting %s', pgbaton._quoted(name));
    end if;
    if v_problem is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = v_problem,
            hint = 'Set longest_wait to an interval such as ''1 hour'', or max_lost_leases of a queue to a number '
                'from 3 to 1000.';
    end if;
end;
$$;
