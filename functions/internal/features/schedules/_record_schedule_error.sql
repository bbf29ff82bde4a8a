-- Stores why a schedule could not run; it stays due. failure: an object with the schedule's name and the message.
create or replace function pgbaton._record_schedule_error(failure jsonb)
returns void
language plpgsql volatile
as $$
begin
    update pgbaton.schedule as s set last_error = failure ->> 'message' where s.name = failure ->> 'name';
end;
$$;
