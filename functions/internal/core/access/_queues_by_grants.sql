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
    -- Null if the role was renamed or dropped. Also for a row from another server, which is first: see _follow_roles.
    v_grantees constant oid[] := array(
        select case
            when g.server_id = pgbaton._server_id() and pg_get_userbyid(g.role_id) = g.role_name then g.role_id
        end
        from pgbaton.queue_grant as g
        order by g.server_id
        limit 17
    );
    v_roles oid[];
    v_names name[];
    v_level oid[];
    v_role oid;
    v_missing name;
    v_login oid;
    v_caller oid;
    v_ids integer[];
    v_allowed integer[];
begin
    -- While grants are few, it is cheaper to ask whether the caller belongs to any of their roles, in any way.
    -- Superusers do.
    if cardinality(v_grantees) < 17 and pg_has_role(v_actor, v_required, 'usage') then
        <<shortcut>>
        begin
            foreach v_role in array v_grantees loop
                exit shortcut when (
                    pg_has_role(v_actor, v_role, 'member') or pg_has_role(session_user, v_role, 'member')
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
        -- Level by level, which costs less than a recursive query. Arrays in subselects keep the plans generic.
        v_roles := '{}';
        v_names := '{}';
        v_level := array[v_caller];
        while v_level <> '{}' loop
            foreach v_role in array v_level loop
                continue when not pgbaton._is_member(v_caller, v_role);
                v_roles := v_roles || v_role;
                v_names := v_names || pg_get_userbyid(v_role);
            end loop;
            v_level := array(select m.roleid from pg_auth_members as m where m.member = any ((select v_level)::oid[]));
        end loop;
        v_ids := array(
            select case when g.action = _queues_by_grants.action then g.queue_id end from pgbaton.queue_grant as g
            where g.server_id = pgbaton._server_id() and g.role_id = any ((select v_roles)::oid[])
        );
        if v_ids = '{}' then
            -- A restricted name restricts whoever takes it. The grants stay with a role that was renamed.
            continue when not exists (
                select from pgbaton.queue_grant as g where g.role_name = any ((select v_names)::name[])
            );
            v_ids := array(
                select case when g.action = _queues_by_grants.action then g.queue_id end from pgbaton.queue_grant as g
                where g.role_name = any (v_names) and pgbaton._grantee(g) = any (v_roles)
            );
        end if;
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
    end if;

    -- After a restore, a restricted role that is missing may be the caller under another name.
    if v_grantees[1] is null then
        v_missing := pgbaton._missing_role();
    end if;
    if v_missing is null and (pgbaton._is_member(v_actor, v_required) or pgbaton._is_member(v_login, v_required)) then
        return null;
    end if;
    perform from pg_namespace as n
    where n.nspname = 'pgbaton'
        and (pgbaton._is_member(v_actor, n.nspowner) or pgbaton._is_member(v_login, n.nspowner));
    if not found and v_missing is not null then
        raise exception using
            errcode = 'PB009',
            message = format('the queue-restricted role %s does not exist on this server', pgbaton._quoted(v_missing)),
            hint = 'If it has another name here, have the owner of pgbaton call grant_queue() for that name first. '
                'Then create it, or call unrestrict_role() for it.';
    end if;
    return case when not found then '{}'::integer[] end;
end;
$$;
