-- The position at which a search for blocked keys continues. after is a cursor from _format_holder_cursor, null for the
-- beginning, or 'retry' for the first delayed job. Raises 22023.
create or replace function pgbaton._parse_holder_cursor(after text)
returns pgbaton.blocked_place
language plpgsql stable
as $$
declare
    v_parts constant text[] := string_to_array(after, '/');
begin
    if after is null or after = 'retry' then
        return row(
            coalesce(after, 'failed'), timestamptz '-infinity', 0, timestamptz '-infinity', 0::bigint, null::text
        );
    elsif after !~ '^(failed|retry)/-?[0-9]{1,18}/[0-9]{1,9}/(-?[0-9]{1,18})?/[0-9]{1,18}$' then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('after is %s', pgbaton._quoted(after)),
            hint = 'Pass the next_after of the previous call, with the same queue and key_part.';
    end if;
    return row(
        v_parts[1], pgbaton._from_micros(v_parts[2]::bigint), v_parts[3]::integer,
        pgbaton._from_micros(nullif(v_parts[4], '')::bigint), v_parts[5]::bigint, null::text
    );
end;
$$;
