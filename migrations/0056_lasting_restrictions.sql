-- A restriction outlasts its role's grants and name.
-- locks: queue, queue_grant
alter table pgbaton.queue_grant
add column role_id oid,
add column server_id bigint,
drop constraint queue_grant_queue_id_fkey,
drop constraint queue_grant_action_check,
add constraint queue_grant_action_check check (action in ('enqueue', 'work', 'operate', 'monitor', 'none'));
create index queue_grant_role_id_idx on pgbaton.queue_grant (server_id, role_id);

-- apply: unless replicated
update pgbaton.queue_grant as g set role_id = r.oid, server_id = abs((pg_control_system()).system_identifier)
from pg_roles as r
where g.role_name = r.rolname;
