-- Raises 22023 if a rate limit is incomplete or out of range, or its burst does not divide its count.
-- prefix: how the names of its arguments start, for messages. most: the highest count allowed.
create or replace function pgbaton._check_rate(prefix text, count integer, per interval, burst integer, most integer)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if count is null and burst is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('%1$s_burst requires %1$s_count and %1$s_interval', prefix),
            hint = format('Pass %s_burst only together with %s_count and %s_interval.', prefix, prefix, prefix);
    end if;
    if num_nonnulls(count, per) = 1 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('only one of %1$s_count and %1$s_interval is given', prefix),
            hint = format('Pass %s_count and %s_interval together, or neither.', prefix, prefix);
    end if;
    if count not between 1 and most then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('%s_count of %s is out of range', prefix, count),
            hint = format('Pass 1 to %s, or reset it for no rate limit.', most);
    end if;
    if per <= '0' or per > '31 days' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('%s_interval of %s is out of range', prefix, per),
            hint = 'Pass an interval above 0, at most 31 days.';
    end if;
    if burst not between 1 and count or count % burst <> 0 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('%1$s_burst of %2$s is not a positive divisor of %3$s', prefix, burst, count),
            hint = format(
                'Pass a %1$s_burst that divides %1$s_count, or reset it.', prefix
            );
    end if;
end;
$$;
