create or replace function pgbaton._is_past(deadline timestamptz)
returns boolean
language sql volatile
as $$ select clock_timestamp() >= deadline $$;
comment on function pgbaton._is_past(timestamptz) is
'Whether a deadline in real time has passed.';
