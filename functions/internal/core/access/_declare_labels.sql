-- Lets a queue take keys or tenants as labels whenever it gives them no effect. Returns false if it already did.
-- what: 'keys' or 'tenants'. The caller has called _begin_queue_change.
create or replace function pgbaton._declare_labels(queue_id integer, what text)
returns boolean
language plpgsql volatile
as $$
begin
    insert into pgbaton.setting (queue_id, name, value) values (queue_id, what, 'labels') on conflict do nothing;
    return found;
end;
$$;
