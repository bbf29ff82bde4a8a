-- What stands for a queue in a sleeper's queue_ids while it is missing or not granted: a negative number, which no
-- queue has. Must stay inlinable.
create or replace function pgbaton._awaited_queue_id(queue text)
returns integer
language sql immutable parallel safe
as $$ select -1 - (hashtext(queue) & 1073741823) $$;
