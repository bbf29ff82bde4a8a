-- The current time. All stored times come from here, so that tests can replace the clock. Must stay inlinable.
create or replace function pgbaton._now()
returns timestamptz
language sql volatile
as $$ select clock_timestamp() $$;
