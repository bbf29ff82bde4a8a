-- Raises 22023 if a cron expression or a time zone is so long that reading it would take long.
create or replace function pgbaton._check_cron_size(cron text, time_zone text)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if octet_length(cron) > 1024 or octet_length(time_zone) > 255 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'cron is longer than 1024 bytes, or time_zone longer than 255',
            hint = 'Pass an expression such as 0 9 * * MON-FRI, and a zone such as Europe/Berlin.';
    end if;
end;
$$;
