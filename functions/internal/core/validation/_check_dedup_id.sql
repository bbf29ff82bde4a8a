-- Raises 22023 if dedup_id is blank or longer than 1024 bytes, or on_duplicate is not error, skip or replace.
-- row_no: the job's number in a list, for messages.
create or replace function pgbaton._check_dedup_id(dedup_id text, on_duplicate text, row_no bigint default null)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if pgbaton._is_blank(dedup_id) or octet_length(dedup_id) > 1024 then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('dedup_id%s is blank or longer than 1024 bytes', ' ' || row_no),
            hint = 'Pass null for none, or an id with visible characters. Replace a long one by its digest.';
    end if;
    if on_duplicate is null or on_duplicate not in ('error', 'skip', 'replace') then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('on_duplicate%s is %s', ' ' || row_no, coalesce(pgbaton._quoted(on_duplicate), 'null')),
            hint = 'Pass ''error'', ''skip'' or ''replace''.';
    end if;
end;
$$;
