create or replace function pgbaton._text_fits(payload jsonb)
returns boolean
language plpgsql immutable parallel safe
as $$
begin
    -- 1e-16000 is stored in a few bytes and printed with all its zeros, so the text can exceed what the server can
    -- allocate. The numbers of a large value are therefore measured first, up to the limit.
    if pg_column_size(array[payload]) > 32768 then
        perform from (
            select sum(octet_length(n.number::text)) over (rows unbounded preceding) as bytes
            from jsonb_path_query(payload, 'strict $.** ? (@.type() == "number")') as n (number)
        ) as running
        where running.bytes > 16777216
        limit 1;
        if found then
            return false;
        end if;
    end if;
    return octet_length(payload::text) <= 16777216;
end;
$$;
comment on function pgbaton._text_fits(jsonb) is
'Whether the text that a client would read has at most 16 MB. The value must be within the other limits of _fits.';
