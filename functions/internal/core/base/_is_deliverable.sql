-- _is_printable for a stored payload, without reading a small one. Must stay inlinable.
create or replace function pgbaton._is_deliverable(payload jsonb)
returns boolean
language sql stable parallel safe
as $$ select pg_catalog.pg_column_size(payload) < 1000 or pgbaton._is_printable(payload) $$;
