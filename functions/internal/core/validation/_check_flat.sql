-- Raises 2202E if an array has several dimensions. Pass its name and its array_ndims.
create or replace function pgbaton._check_flat(name text, dimensions integer)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if dimensions > 1 then
        raise exception using
            errcode = 'array_subscript_error',
            message = format('%s has %s dimensions', name, dimensions),
            hint = 'Pass a one-dimensional array.';
    end if;
end;
$$;
