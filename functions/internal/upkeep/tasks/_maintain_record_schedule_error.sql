-- A step of run_schedules: stores why a schedule could not run; it stays due.
-- failure: an object with the schedule's name and the message.
create or replace function pgbaton._maintain_record_schedule_error(at timestamptz, failure jsonb)
returns jsonb
language plpgsql volatile
as $$
begin
    update pgbaton.schedule as s set last_error = failure ->> 'message' where s.name = failure ->> 'name';
    return jsonb '{}';
end;
$$;
