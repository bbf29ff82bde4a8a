-- The lanes to which a timed pause of a tenant (empty: of the whole queue) applies.
create or replace function pgbaton._pause_lanes(queue_id integer, tenant text)
returns integer[]
language plpgsql stable
as $$
begin
    if tenant = '' then
        return array(select l.id from pgbaton.lane as l where l.queue_id = _pause_lanes.queue_id);
    end if;
    return array(select l.id from pgbaton._tenant_lanes(queue_id, tenant) as l (id));
end;
$$;
