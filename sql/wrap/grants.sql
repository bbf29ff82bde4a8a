-- Each of pgbaton's roles has no functions or views but its own. It gets all of those when it is first seen, and
-- afterwards only new ones and those that another grantee has just lost, so what the owner revoked stays revoked.
-- Roles that do not exist are skipped.
do $$
declare
    v_by_folder constant jsonb := '@grants@';
    v_other constant jsonb := '{
        "pgbaton_producer": ["version", "enqueue_inbox", "spark_inbox"],
        "pgbaton_worker": ["version", "recover_stale_jobs", "runnable_jobs"],
        "pgbaton_monitor": ["live_jobs", "finished_jobs", "jobs", "long_blocked_keys"],
        "pgbaton_operator": ["version"]
    }';
    v_closed constant oid[] := coalesce(nullif(current_setting('pgbaton.closed_objects', true), ''), '{}');
    v_due oid[] := v_closed || coalesce(nullif(current_setting('pgbaton.new_objects', true), ''), '{}')::oid[];
    -- USAGE on the schema would let a new role reach whatever is still open.
    v_admits_roles constant boolean := current_setting('pgbaton.is_open', true) is distinct from 'true';
    v_entry record;
begin
    for v_entry in
        with object as (
            select
                p.oid, p.proname::text as name, p.proowner as owner, p.proacl as acl, 'execute' as privileges,
                'routine ' || p.oid::regprocedure::text as target
            from pg_proc as p
            where p.pronamespace = 'pgbaton'::regnamespace and p.prorettype <> 'trigger'::regtype
                and not starts_with(p.proname, '_')
            union all
            select
                c.oid, c.relname, c.relowner, c.relacl,
                case when c.relname ~ '_inbox$' then 'select, insert' else 'select' end, c.oid::regclass::text
            from pg_class as c
            where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'v'
            union all
            select n.oid, null, n.nspowner, n.nspacl, 'usage', 'schema pgbaton'
            from pg_namespace as n
            where n.nspname = 'pgbaton'
        ), entry as (
            select
                o.*, r.rolname as role, r.oid in (select g.grantee from aclexplode(o.acl) as g) as has,
                o.name is null or v_by_folder -> r.rolname ? o.name or v_other -> r.rolname ? o.name as should_have
            from object as o cross join pg_roles as r
            where v_by_folder ? r.rolname
        )
        select
            e.oid, e.role, e.privileges, e.target, e.should_have,
            not bool_or(e.has and e.name is null) over w
            or v_closed <> '{}' and not bool_or(e.has and e.name is not null) over w as is_new,
            e.has, pg_has_role(e.owner, 'usage') as may_change,
            bool_or(e.should_have) over (partition by e.oid) as is_ours
        from entry as e
        window w as (partition by e.role)
        order by e.should_have, e.oid
    loop
        continue when not (v_entry.may_change and v_entry.is_ours);
        if v_entry.should_have and (v_entry.is_new and v_admits_roles or v_entry.oid = any (v_due)) then
            execute format('grant %s on %s to %I', v_entry.privileges, v_entry.target, v_entry.role);
        elsif v_entry.has and not v_entry.should_have then
            execute format('revoke all on %s from %I cascade', v_entry.target, v_entry.role);
            v_due := v_due || v_entry.oid;
            raise warning using
                message = format('revoked from %s: %s', v_entry.role, v_entry.target),
                hint = 'It is not part of that role. Grant it to the logins that need it.';
        end if;
    end loop;
end;
$$;
