-- The second key of the advisory lock that marks the silent producers of a queue in the second of this time. Queues
-- share 16 stripes, which bounds the number of locks. is_waiting: their job waits for its key. Must stay inlinable.
create or replace function pgbaton._silent_producer_id(queue_id integer, at timestamptz, is_waiting boolean)
returns integer
language sql stable parallel safe
as $$
    select (date_part('epoch', at)::bigint & 67108863)::integer << 5 | (queue_id & 15)
        | case when is_waiting then 16 else 0 end
$$;
