-- Raises 22023 if both forms of a deadline are given, or one is out of range. A deadline that has passed is valid, so
-- that a slow producer does not lose its transaction.
create or replace function pgbaton._check_deadline(expires_at timestamptz, expires_in interval)
returns void
language plpgsql stable
as $$
begin
    if expires_at is not null and expires_in is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'both expires_at and expires_in are given',
            hint = 'Pass one of them.';
    elsif expires_at < '0001-01-02' or expires_at >= '10000-01-02 00:00+00' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('expires_at is %s', expires_at),
            hint = 'Pass a timestamp in the years 1 to 9999, or null for no deadline.';
    elsif expires_in is not null then
        perform pgbaton._check_duration('expires_in', expires_in, may_be_zero => false);
    end if;
end;
$$;
