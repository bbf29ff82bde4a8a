-- The rows that _run_rows passes to a row task as a JSON array. Null for the step that finds them.
create or replace function pgbaton._row_names(subject text)
returns text[]
language plpgsql immutable
as $$
begin
    return case when subject is not null then array(select jsonb_array_elements_text(subject::jsonb)) end;
end;
$$;
