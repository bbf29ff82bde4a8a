-- Formats a list for a health check: its first five items, and how many are left out.
create or replace function pgbaton._first_five(items text[])
returns text
language plpgsql immutable parallel safe
as $$
begin
    return array_to_string(items[1:5], ', ')
        || case when cardinality(items) > 5 then format(' and %s more', cardinality(items) - 5) else '' end;
end;
$$;
