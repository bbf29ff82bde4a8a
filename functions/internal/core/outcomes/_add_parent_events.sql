-- Leaves an event for each parent (null for none), so that the next claim examines its children. Wakes idle workers of
-- queue_ids, which are parallel to parent_ids, to make that claim.
create or replace function pgbaton._add_parent_events(queue_ids integer[], parent_ids bigint[])
returns void
language plpgsql volatile
as $$
begin
    if queue_ids is null then
        return;
    end if;
    insert into pgbaton.baton_release (queue_id, singleton_key, parent_id)
    select u.queue_id, case
        -- Under SERIALIZABLE, reading the edges would make the producers of children conflict.
        when (
            select current_setting('transaction_isolation') <> 'serializable'
                and exists (select from pgbaton.queue as q where q.id = any (queue_ids) and q.has_tenants)
        ) then (select t.tag from pgbaton._tenant_of_children(u.parent_id) as t)
        else ''
    end, u.parent_id
    from unnest(queue_ids, parent_ids) as u (queue_id, parent_id);
    perform pgbaton._wake_queues(queue_ids, 1);
end;
$$;
