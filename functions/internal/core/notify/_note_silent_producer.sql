-- Marks this transaction as a silent producer: it has added a keyed job, and its commit will notify nobody. Workers
-- then check for that commit (_settling_wait). An import takes no further marks after five seconds, so that it neither
-- fills the lock table nor keeps workers busy.
-- is_waiting: the job waits behind another, so it matters only if its key runs dry. Must stay inlinable.
create or replace function pgbaton._note_silent_producer(queue_id integer, at timestamptz, is_waiting boolean)
returns boolean
language sql volatile
as $$
    select clock_timestamp() - transaction_timestamp() < interval '5 seconds'
        and pg_try_advisory_xact_lock_shared(
            pgbaton._advisory_class('silent producer'), pgbaton._silent_producer_id(queue_id, at, is_waiting)
        )
$$;
