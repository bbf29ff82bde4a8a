-- Returns when a job may run, given a time or a delay; null for immediately. Raises 22023 if both are given, if the
-- delay is out of range, or if the time is outside the years 1 to 9999, which not every client can read.
create or replace function pgbaton._check_run_at(run_at timestamptz, delay interval)
returns timestamptz
language plpgsql volatile
as $$
begin
    if run_at is not null and delay is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'both run_at and delay are given',
            hint = 'Pass one of them.';
    end if;
    if not isfinite(run_at) or run_at not between '0001-01-02' and '9999-12-31' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('run_at is %s', run_at),
            hint = 'Pass a timestamp in the years 1 to 9999, or null to run immediately.';
    end if;
    perform pgbaton._check_duration('delay', delay);
    return coalesce(run_at, pgbaton._add_interval(pgbaton._now(), delay));
end;
$$;
