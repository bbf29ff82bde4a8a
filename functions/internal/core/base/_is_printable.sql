-- Whether a value can safely be converted to text: it is small, or its numbers take at most 16 MB. 1e-16000 is stored
-- in a few bytes and printed with all its zeros, so the text can exceed what the server can allocate.
create or replace function pgbaton._is_printable(payload jsonb)
returns boolean
language plpgsql immutable parallel safe
as $$
begin
    if pg_column_size(array[payload]) <= 131072 then
        return true;
    end if;
    return not exists (
        select from (
            select sum(octet_length(n.number::text)) over (rows unbounded preceding) as bytes
            -- Not jsonb_path_query, whose time is quadratic in the number of rows.
            from jsonb_array_elements(
                jsonb_path_query_array(payload, 'strict $.** ? (@.type() == "number")')
            ) as n (number)
        ) as running
        where running.bytes > 16777216
    );
end;
$$;
