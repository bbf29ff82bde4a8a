-- Returns the rows that a maintenance task found, and notes that work is left if they reach its row limit.
create or replace function pgbaton._found_rows(max_rows integer, names text[])
returns text[]
language plpgsql volatile
as $$
begin
    perform pgbaton._note_work_left(cardinality(names) >= max_rows);
    return names;
end;
$$;
