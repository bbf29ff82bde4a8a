-- Formats a position in a search for jobs as the cursor that _parse_search_cursor reads.
create or replace function pgbaton._format_search_cursor(kind text, at timestamptz, id bigint)
returns text
language sql immutable parallel safe
as $$ select case when kind = 'failed' then pgbaton._micros(at) || '/' || id else id::text end $$;
