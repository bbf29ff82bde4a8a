-- Raises 22004 for null, and PB011 for more than 16 MB, 500 levels of nesting or 4,000 digits in a number, which many
-- clients cannot read. name and row_no identify the value in messages.
create or replace function pgbaton._check_payload(
    payload jsonb, name text default 'payload', row_no bigint default null
)
returns void
language plpgsql immutable parallel safe
as $$
declare
    v_problem text;
    v_hint text := 'Store the data elsewhere and pass a reference to it.';
begin
    if payload is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = name || ' is null',
            hint = concat('Pass a JSON value, or omit it for {}.', ' It is row ' || row_no || '.');
    end if;
    if pgbaton._is_valid_payload(payload) then
        return;
    elsif pg_column_size(array[payload]) > 16777216 then
        v_problem := format('of %s bytes is above 16 MB', pg_column_size(array[payload]));
    elsif jsonb_path_exists(payload, '$.**{501}') then
        v_problem := 'is nested deeper than 500 levels';
    elsif jsonb_path_exists(payload, '$.** ? (@ >= 1e4000 || @ <= -1e4000)') then
        v_problem := 'has a number of more than 4000 digits';
        v_hint := 'Pass the number as a string: many JSON parsers cannot read it.';
    else
        v_problem := 'is above 16 MB as text, with its escapes and every digit of its numbers';
    end if;
    raise exception using errcode = 'PB011', message = concat_ws(' ', name, row_no, v_problem), hint = v_hint;
end;
$$;
