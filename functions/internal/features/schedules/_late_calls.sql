-- The times, in microseconds, of the calls of run_maintenance that left due schedules to a later call.
create or replace function pgbaton._late_calls()
returns int8multirange
language plpgsql stable
as $$
begin
    return coalesce(pgbaton._repair_cursor('late calls') #>> '{}', '{}')::int8multirange;
end;
$$;
