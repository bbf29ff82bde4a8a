-- When a maintenance step must stop starting batches: after its budget, or after a quarter of the _time_left. Uses real
-- time, as the timeouts do, so compare it only with _is_past.
create or replace function pgbaton._deadline(budget interval)
returns timestamptz
language sql volatile
as $$ select clock_timestamp() + least(budget, pgbaton._time_left() / 4) $$;
