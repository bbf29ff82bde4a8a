-- Jobs that finished before this time may be deleted. They are kept for at least an hour, for counters, streams and
-- clients that wait for a result. Those of a dropped queue (null retention) are kept for a day. Must stay inlinable.
create or replace function pgbaton._retention_cutoff(at timestamptz, retention interval)
returns timestamptz
language sql immutable parallel safe
as $$ select pgbaton._add_interval(at, -greatest(coalesce(retention, '1 day'), '1 hour')) $$;
