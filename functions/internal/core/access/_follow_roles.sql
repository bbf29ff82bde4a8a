-- Stores the present name and id of each restricted role, so that a dump has the name and a later rename is followed.
-- Afterwards, only rows whose role is missing since a restore sort before those of this server.
create or replace function pgbaton._follow_roles()
returns void
language plpgsql volatile
as $$
declare
    v_stale pgbaton.queue_grant[];
begin
    -- Deleted first, since two roles may have swapped their names.
    with stale as (
        delete from pgbaton.queue_grant as g
        where pgbaton._grantee(g) is distinct from g.role_id or g.server_id not in (0, pgbaton._server_id())
            or g.role_id is not null and pg_get_userbyid(g.role_id) <> g.role_name
        returning g
    )
    select array_agg(s.g) into v_stale from stale as s;
    insert into pgbaton.queue_grant (queue_id, role_name, action, granted_at, role_id, server_id)
    select
        g.queue_id, coalesce(pg_get_userbyid(r.id), g.role_name), g.action, g.granted_at, r.id,
        case when r.id is not null then pgbaton._server_id() when g.server_id <> pgbaton._server_id() then 0 end
    from unnest(v_stale) as g cross join lateral pgbaton._grantee(g) as r (id)
    order by r.id nulls last
    on conflict on constraint queue_grant_pkey do nothing;
    -- A former name stays restricted, without grants, for the login that replaces the renamed one.
    insert into pgbaton.queue_grant (queue_id, role_name, action, granted_at, role_id, server_id)
    select 0, g.role_name, 'none', g.granted_at, r.id, case when r.id is not null then pgbaton._server_id() end
    from unnest(v_stale) as g cross join lateral (select to_regrole(quote_ident(g.role_name))::oid) as r (id)
    where pg_get_userbyid(pgbaton._grantee(g)) <> g.role_name
    order by g.role_name
    on conflict on constraint queue_grant_pkey do nothing;
end;
$$;
