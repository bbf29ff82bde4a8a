-- Parses value as an interval; null if it is invalid or not above zero.
create or replace function pgbaton._positive_interval(value text)
returns interval
language plpgsql stable
as $$
begin
    return case when value::interval > '0' then value::interval end;
exception when invalid_datetime_format or datetime_field_overflow or interval_field_overflow then
    return null;
end;
$$;
