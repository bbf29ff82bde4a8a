-- Deletes the grants on a queue, of one role and action or (for null) of all, and returns whether there were any.
-- Their roles stay restricted.
create or replace function pgbaton._revoke_grants(queue_id integer, role name, action text)
returns boolean
language plpgsql volatile
as $$
declare
    v_revoked pgbaton.queue_grant[];
begin
    perform pgbaton._follow_roles();
    with revoked as (
        delete from pgbaton.queue_grant as g
        where g.queue_id = _revoke_grants.queue_id
            and (role is null or g.role_name = role and g.action = _revoke_grants.action)
        returning g
    )
    select array_agg(r.g) into v_revoked from revoked as r;
    insert into pgbaton.queue_grant (queue_id, role_name, action, granted_at, role_id, server_id)
    select 0, g.role_name, 'none', g.granted_at, g.role_id, g.server_id from unnest(v_revoked) as g
    order by g.role_name
    on conflict on constraint queue_grant_pkey do nothing;
    return v_revoked is not null;
end;
$$;
