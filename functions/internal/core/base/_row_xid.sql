-- The full id of the transaction that wrote a row, from its xmin. Must stay inlinable.
create or replace function pgbaton._row_xid(short xid)
returns xid8
language sql stable
as $$ select pgbaton._full_xid(short, pgbaton._next_xid())::text::xid8 $$;
