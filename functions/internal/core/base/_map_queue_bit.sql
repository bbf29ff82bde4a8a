-- The bit of a queue in map_queue_seq. Queues share 62 bits. Must stay inlinable.
create or replace function pgbaton._map_queue_bit(queue_id integer)
returns bigint
language sql immutable parallel safe
as $$ select 1::bigint << (queue_id % 62) $$;
