-- New objects lose what PostgreSQL and ALTER DEFAULT PRIVILEGES granted; those that an upgrade found keep their grants.
-- Trigger functions never do: with EXECUTE, a role could attach one to its own table and run casts as our owner.
-- A schema that an administrator prepared keeps its grants of USAGE.
do $$
declare
    v_existing constant oid[] := coalesce(nullif(current_setting('pgbaton.existing_objects', true), ''), '{}');
    v_is_prepared constant boolean := current_setting('pgbaton.is_prepared_schema', true) = 'true';
    v_new oid[] := '{}';
    v_object record;
begin
    for v_object in
        select
            o.oid, o.kind, o.name,
            (
                select string_agg(distinct coalesce(nullif(g.grantee, 0)::regrole::text, 'public'), ', ')
                from aclexplode(o.acl) as g
                where g.grantee <> o.owner
            ) as grantees
        from (
            select c.oid, 'table' as kind, c.oid::regclass::text as name, c.relacl as acl, c.relowner as owner
            from pg_class as c
            where c.relnamespace = 'pgbaton'::regnamespace and c.relkind in ('r', 'S', 'v')
                and c.oid <> all (v_existing)
            union all
            select
                p.oid, 'routine', p.oid::regprocedure::text, coalesce(p.proacl, acldefault('f', p.proowner)), p.proowner
            from pg_proc as p
            where p.pronamespace = 'pgbaton'::regnamespace
                and (p.oid <> all (v_existing) or p.prorettype = 'trigger'::regtype)
            union all
            select n.oid, 'schema', n.oid::regnamespace::text, n.nspacl, n.nspowner
            from pg_namespace as n
            where n.nspname = 'pgbaton' and v_existing = '{}'
        ) as o
    loop
        v_new := v_new || v_object.oid;
        if v_object.grantees is not null then
            execute format(
                'revoke %s on %s %s from %s cascade',
                case when v_object.kind = 'schema' and v_is_prepared then 'create' else 'all' end,
                v_object.kind, v_object.name, v_object.grantees
            );
        end if;
    end loop;
    perform set_config('pgbaton.new_objects', v_new::text, true);
end;
$$;
