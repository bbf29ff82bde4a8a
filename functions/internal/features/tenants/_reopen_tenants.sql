-- Gives turns to the lanes that left their rings with claimable jobs, after a change of the pauses or limits of one
-- tenant (null: all). The next claim decides about them again. The caller must hold the queue's limits lock.
create or replace function pgbaton._reopen_tenants(queue_id integer, tenant text)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._reopen_lanes(case
        when tenant is null then array(select pgbaton._lanes_without_turns(queue_id, null))
        else array(select pgbaton._tenant_lanes(queue_id, tenant))
    end);
end;
$$;
