-- Raises 22023 unless list is null or an array of objects that have only these fields.
create or replace function pgbaton._check_objects(name text, list jsonb, fields text[])
returns void
language plpgsql stable
as $$
declare
    v_bad jsonb := list;
begin
    if jsonb_typeof(list) = 'array' then
        select e.value into v_bad from jsonb_array_elements(list) as e (value)
        where case when jsonb_typeof(e.value) = 'object' then e.value - fields <> '{}' else true end;
    end if;
    if v_bad is not null then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = case
                when v_bad = list or jsonb_typeof(v_bad) <> 'object' then format('%s is not an array of objects', name)
                else format('%s has the unknown field %s', name, (
                    select pgbaton._quoted(min(k.key)) from jsonb_object_keys(v_bad - fields) as k (key)
                ))
            end,
            hint = format('Pass a JSON array of objects with the fields %s.', array_to_string(fields, ', '));
    end if;
end;
$$;
