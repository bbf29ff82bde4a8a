-- Keeps other claims from starting jobs of a tenant that has limits. False if one of them has done so.
create or replace function pgbaton._try_lock_tenant(queue_id integer, tenant text)
returns boolean
language plpgsql volatile
as $$
begin
    -- All its lanes, because two claims may see different ones. Producers do not conflict with this lock.
    return not exists (
        select from pgbaton._tenant_lanes(queue_id, tenant) as t (id)
        where exists (select from pgbaton._tenant_limit(_try_lock_tenant.queue_id, _try_lock_tenant.tenant))
            and not exists (select from pgbaton.lane as l where l.id = t.id for no key update skip locked)
    );
end;
$$;
