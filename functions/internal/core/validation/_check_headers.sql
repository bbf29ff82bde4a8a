-- Raises 22023 unless headers is null or an object of strings, and PB011 if it is larger than 4 kB.
create or replace function pgbaton._check_headers(headers jsonb)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if headers is null then
        return;
    end if;
    if jsonb_typeof(headers) <> 'object' or jsonb_path_exists(headers, 'strict $.* ? (@.type() != "string")') then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'headers is not an object of strings',
            hint = 'Pass for example {"traceparent": "00-..."}, and put values other than strings in the payload.';
    end if;
    if octet_length(headers::text) > 4096 then
        raise exception using
            errcode = 'PB011',
            message = format('headers of %s bytes are above 4 kB', octet_length(headers::text)),
            hint = 'Put large values in the payload.';
    end if;
end;
$$;
