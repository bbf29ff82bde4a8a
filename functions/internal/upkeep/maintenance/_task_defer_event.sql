-- Sets an event that could not be processed aside until the next full sweep.
create or replace function pgbaton._task_defer_event(event_id bigint)
returns void
language plpgsql volatile
as $$
begin
    -- Claims read only positive ids.
    update pgbaton.baton_release as r set id = -r.id where r.id = event_id and r.id > 0;
end;
$$;
