-- True if the queue may have answers, and otherwise false or null. Must stay inlinable.
create or replace function pgbaton._keeps_answers(queue_id integer)
returns boolean
language sql volatile
as $$ select pg_sequence_last_value('pgbaton.map_queue_seq') & pgbaton._map_queue_bit(queue_id) <> 0 $$;
