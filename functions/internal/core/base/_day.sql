-- The UTC date of an instant, which is the day column of a job enqueued then. Must stay inlinable.
create or replace function pgbaton._day(at timestamptz)
returns date
language sql immutable parallel safe
as $$ select (at at time zone 'UTC')::date $$;
