-- The key of a tenant (empty: of the whole queue) in a JSON object that covers all queues. Must stay inlinable.
create or replace function pgbaton._tenant_key(queue_id integer, tenant text)
returns text
language sql stable
as $$
    select queue_id::text || ' ' || tenant
$$;
