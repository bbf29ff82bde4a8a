-- The result of _allowed_queues while any grant exists. Its cost grows with the caller's own roles and grants only.
create or replace function pgbaton._queues_by_grants(action text)
returns integer[]
language plpgsql stable
as $$
declare
    v_actor constant oid := to_regrole(quote_ident(pgbaton._actor()));
    v_required constant oid := to_regrole(case action
        when 'enqueue' then 'pgbaton_producer'
        when 'work' then 'pgbaton_worker'
        when 'monitor' then 'pgbaton_monitor'
        else 'pgbaton_operator'
    end);
    v_grantees constant name[] := array(select g.role_name from pgbaton.queue_grant as g limit 17);
    v_grantee oid;
    v_name name;
    v_login oid;
    v_caller oid;
    v_ids integer[];
    v_allowed integer[];
begin
    -- While grants are few, it is cheaper to ask whether the caller belongs to any of their roles, in any way.
    -- Superusers do, and for a role that no longer exists the answer is null.
    if cardinality(v_grantees) < 17 and pg_has_role(v_actor, v_required, 'usage') then
        <<shortcut>>
        begin
            foreach v_name in array v_grantees loop
                v_grantee := to_regrole(quote_ident(v_name));
                exit shortcut when (
                    pg_has_role(v_actor, v_grantee, 'member') or pg_has_role(session_user, v_grantee, 'member')
                ) is not false;
            end loop;
            return null;
        end;
    end if;
    if pgbaton._is_superuser(v_actor) then
        if current_query() is null then  -- no client has sent this call
            perform pgbaton._refuse_autovacuum();
        end if;
        return null;
    end if;

    -- Both the current role and the login role can restrict the caller.
    v_login := to_regrole(quote_ident(session_user));
    if v_login = v_actor or pgbaton._is_superuser(v_login) then
        v_login := null;
    end if;
    foreach v_caller in array array_remove(array[v_actor, v_login], null) loop
        with recursive membership (role) as (
            select v_caller
            union
            -- Lateral index lookups: a join would read all memberships and all grants.
            select a.roleid
            from membership as m
            cross join lateral (select o.roleid from pg_auth_members as o where o.member = m.role offset 0) as a
        )
        select array_agg(case when g.action = _queues_by_grants.action then g.queue_id end) into v_ids
        from membership as m
        cross join lateral (
            select o.action, o.queue_id from pgbaton.queue_grant as o
            where o.role_name = pg_get_userbyid(m.role) and pgbaton._is_member(v_caller, m.role)
            offset 0
        ) as g;
        continue when v_ids is null;  -- no grant for any action
        v_ids := array_remove(v_ids, null);
        if v_allowed is not null then
            v_ids := array(select unnest(v_ids) intersect select unnest(v_allowed));
        end if;
        if cardinality(v_ids) > 1 then
            v_ids := array(select distinct unnest(v_ids) order by 1);
        end if;
        v_allowed := v_ids;
    end loop;
    if v_allowed is not null then
        return v_allowed;
    elsif pgbaton._is_member(v_actor, v_required) or pgbaton._is_member(v_login, v_required) then
        return null;
    end if;
    perform from pg_namespace as n
    where n.nspname = 'pgbaton'
        and (pgbaton._is_member(v_actor, n.nspowner) or pgbaton._is_member(v_login, n.nspowner));
    return case when not found then '{}'::integer[] end;
end;
$$;
