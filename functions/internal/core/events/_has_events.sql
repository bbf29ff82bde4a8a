-- Whether the next claim has events to process.
create or replace function pgbaton._has_events()
returns boolean
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._event_floor();
begin
    if v_floor is null then
        return false;
    end if;
    return exists (select from pgbaton.baton_release as r where r.id >= v_floor);
end;
$$;
