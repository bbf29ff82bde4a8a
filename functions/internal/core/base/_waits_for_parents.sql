-- Whether a span with this run_at waits for other jobs. Its real time is in job_wait. Must stay inlinable.
create or replace function pgbaton._waits_for_parents(run_at timestamptz)
returns boolean
language sql immutable parallel safe
as $$ select run_at = 'infinity' $$;
