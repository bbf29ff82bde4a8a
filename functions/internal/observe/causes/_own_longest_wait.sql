-- The longest_wait that a queue has of its own; null if that of the database applies.
create or replace function pgbaton._own_longest_wait(queue_id integer)
returns interval
language sql stable
as $$ select pgbaton._queue_setting(queue_id, 'longest_wait')::interval $$;
