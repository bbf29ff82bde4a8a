-- Adds an interval in UTC, so that a day is 24 hours. The + operator would follow the daylight saving changes of the
-- caller's time zone. Must stay inlinable.
create or replace function pgbaton._add_interval(at timestamptz, wait interval)
returns timestamptz
language sql immutable parallel safe
as $$ select (at at time zone 'UTC' + wait) at time zone 'UTC' $$;
