-- The values of a packed column of spark_inbox, with byte 1 still escaped. Raises 08P01, or 22021 for NUL and invalid
-- UTF-8.
create or replace function pgbaton._split_packed(packed bytea)
returns text[]
language plpgsql stable strict parallel safe
as $$
begin
    if substr(packed, length(packed) - 1) <> E'\x01,'::bytea then
        raise exception using
            errcode = 'protocol_violation',
            message = 'a packed column has no end marker',
            hint = 'End each value with byte 1 and a comma.';
    end if;
    return trim_array(string_to_array(convert_from(packed, 'UTF8'), E'\x01,', E'\x01n'), 1);
end;
$$;
