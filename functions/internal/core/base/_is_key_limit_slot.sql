-- Whether a span in this slot runs under a key_limit. _free_key_slots numbers them. Must stay inlinable.
create or replace function pgbaton._is_key_limit_slot(slot smallint)
returns boolean
language sql immutable parallel safe
as $$ select slot < -100 $$;
