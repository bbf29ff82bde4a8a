create or replace function pgbaton._check_objects(name text, list jsonb, fields text[])
returns void
language plpgsql stable
as $$
declare
    v_problem text := 'is not a JSON array';
begin
    if jsonb_typeof(list) = 'array' then
        select format('has %s at position %s', case
            when jsonb_typeof(e.value) = 'object' then format(
                'the unknown field "%s"', (select left(min(k), 100) from jsonb_object_keys(e.value - fields) as k)
            )
            else 'no object'
        end, e.ordinal)
        into v_problem
        from jsonb_array_elements(list) with ordinality as e (value, ordinal)
        where case when jsonb_typeof(e.value) = 'object' then e.value - fields <> '{}' else true end
        limit 1;
    end if;
    if v_problem is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('%s %s', name, v_problem),
            hint = format('Pass a JSON array of objects with the fields %s.', array_to_string(fields, ', '));
    end if;
end;
$$;
comment on function pgbaton._check_objects(text, jsonb, text[]) is
'Raises 22023 unless list is an array of objects that have no other fields than these.';
