-- Parses a cursor such as t1_2_3 into its numbers; null if there is no cursor. lengths lists how many numbers it may
-- have. Raises 22023.
create or replace function pgbaton._cursor_parts(after text, lengths integer[])
returns bigint[]
language plpgsql stable
as $$
declare
    v_parts constant text[] := string_to_array(substr(after, 2), '_');
begin
    if after is null then
        return null;
    end if;
    if after ~ '^[tw]-?[0-9]{1,19}(_-?[0-9]{1,19})*$' and cardinality(v_parts) = any (lengths) then
        if (select max(abs(p.part::numeric)) from unnest(v_parts) as p (part)) <= 9223372036854775807 then
            return v_parts::bigint[];
        end if;
    end if;
    raise exception using
        errcode = 'invalid_parameter_value',
        message = format('after is %s', pgbaton._quoted(after)),
        hint = 'Pass the next_after of the previous call, with the same filter.';
end;
$$;
