-- A role gets all its privileges when it is first seen, and afterwards only those on new objects and on those that
-- it used through PUBLIC, so what the owner revoked stays revoked. Roles that do not exist are skipped.
do $$
declare
    v_by_folder constant jsonb := '@grants@';
    v_other constant jsonb := '{
        "pgbaton_producer": [
            "version", "get_tenant_mode", "enqueue_inbox", "spark_inbox"
        ],
        "pgbaton_worker": ["version", "get_tenant_mode", "recover_stale_jobs", "runnable_jobs"],
        "pgbaton_monitor": ["live_jobs", "finished_jobs", "jobs", "long_blocked_keys"],
        "pgbaton_operator": ["version"]
    }';
    v_new constant oid[] := coalesce(nullif(current_setting('pgbaton.new_objects', true), ''), '{}');
    v_closed constant oid[] := coalesce(nullif(current_setting('pgbaton.closed_objects', true), ''), '{}');
    -- USAGE on the schema would let a new role reach whatever is still open.
    v_admits_roles constant boolean := current_setting('pgbaton.is_open', true) is distinct from 'true';
    v_role record;
    v_privilege text;
begin
    for v_role in
        select
            r.rolname::text as name,
            v_admits_roles and r.oid not in (select g.grantee from aclexplode(n.nspacl) as g) as is_new
        from pg_roles as r cross join pg_namespace as n
        where v_by_folder ? r.rolname and n.nspname = 'pgbaton'
    loop
        for v_privilege in
            select o.privilege
            from (
                select p.oid, p.proname as name, p.proowner as owner,
                    format('execute on routine %s', p.oid::regprocedure) as privilege
                from pg_proc as p
                where p.pronamespace = 'pgbaton'::regnamespace and p.prorettype <> 'trigger'::regtype
                union all
                select c.oid, c.relname, c.relowner,
                    format('select%s on %s', case when c.relname ~ '_inbox$' then ', insert' end, c.oid::regclass)
                from pg_class as c
                where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'v'
                union all
                select n.oid, null, n.nspowner, 'usage on schema pgbaton'
                from pg_namespace as n
                where n.nspname = 'pgbaton'
            ) as o
            where (o.name is null or v_by_folder -> v_role.name ? o.name or v_other -> v_role.name ? o.name)
                and (v_role.is_new or o.oid = any (v_new) or o.oid = any (v_closed))
                and pg_has_role(o.owner, 'usage')
        loop
            execute format('grant %s to %I', v_privilege, v_role.name);
        end loop;
    end loop;
end;
$$;
