-- Raises 22023 if the arguments of set_queue_limits are out of range or inconsistent.
create or replace function pgbaton._check_limits(
    max_running integer, key_limit integer, rate_count integer, rate_interval interval, rate_burst integer,
    key_rate_count integer, key_rate_interval interval, key_rate_burst integer
)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if max_running not between 1 and 1000 or key_limit not between 1 and 1000 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = case
                when max_running not between 1 and 1000 then format('max_running of %s is out of range', max_running)
                else format('key_limit of %s is out of range', key_limit)
            end,
            hint = 'Pass 1 to 1000, or null for no limit. To start no jobs at all, call pgbaton.pause_queue().';
    end if;
    perform pgbaton._check_rate('rate', rate_count, rate_interval, rate_burst, 1000000);
    perform pgbaton._check_rate('key_rate', key_rate_count, key_rate_interval, key_rate_burst, 100);
end;
$$;
