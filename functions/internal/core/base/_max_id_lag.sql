-- The bound on how far a new job's id may be below the highest id in use: enough for 192 sessions with 64 cached ids
-- each. _next_job_id keeps this bound, and the search by time relies on it. Must stay inlinable.
create or replace function pgbaton._max_id_lag()
returns bigint
language sql immutable parallel safe
as $$ select 12288::bigint $$;
