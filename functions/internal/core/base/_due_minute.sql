-- The minute of a run_at, as span_due_minute_idx has it. Must stay inlinable.
create or replace function pgbaton._due_minute(run_at timestamptz)
returns timestamptz
language sql immutable parallel safe
as $$ select date_bin('1 minute', run_at, '2000-01-01 00:00+00') $$;
