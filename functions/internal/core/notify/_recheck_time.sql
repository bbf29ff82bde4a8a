-- How soon an idle worker checks again while a job could become claimable without a notification. LOCKED_POLL in the
-- Python package has the same value. Must stay inlinable.
create or replace function pgbaton._recheck_time()
returns interval
language sql immutable
as $$
    select interval '0.2 seconds'
$$;
