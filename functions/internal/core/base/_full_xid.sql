-- Extends a 32-bit transaction id with its epoch: the latest id up to next_xid that has these low bits. An id more than
-- 2^32 transactions old therefore appears newer than it is. Must stay inlinable.
create or replace function pgbaton._full_xid(short xid, next_xid bigint)
returns bigint
language sql immutable parallel safe
as $$ select next_xid - ((next_xid - short::text::bigint) & 4294967295) $$;
