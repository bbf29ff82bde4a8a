-- Sets an event that could not be processed aside until the next full sweep.
create or replace function pgbaton._maintain_defer_event(at timestamptz, event_id bigint)
returns jsonb
language plpgsql volatile
as $$
begin
    -- Claims read only positive ids.
    update pgbaton.baton_release as r set id = -r.id where r.id = event_id and r.id > 0;
    return jsonb '{}';
end;
$$;
