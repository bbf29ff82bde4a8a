-- The job id that was passed as a cursor; null for no cursor, or one that _cursor_parts reads. Raises 22023.
create or replace function pgbaton._cursor_job_id(after text)
returns bigint
language plpgsql stable
as $$
begin
    return case when after !~ '^[tw]' then (pgbaton._parse_search_cursor('all', after, true)).id end;
end;
$$;
