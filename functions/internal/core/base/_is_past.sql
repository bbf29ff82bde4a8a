-- Whether a deadline in real time has passed.
create or replace function pgbaton._is_past(deadline timestamptz)
returns boolean
language sql volatile
as $$ select clock_timestamp() >= deadline $$;
