-- Replaces every function. Where CREATE OR REPLACE cannot, because arguments or result changed, the previous function
-- is renamed for cleanup.sql to drop, and its grants and the views and SQL functions that use it move to the new one.
set local check_function_bodies = off;
do $upgrade$
declare
    v_owner constant text := current_user;
    v_is_extension_script constant boolean := '@is_extension@';
    v_signatures constant jsonb := '@signatures@';
    v_function record;
    v_new regprocedure;
    v_old record;
    v_statements text[];
    v_statement text;
    v_dependents text;
begin
    for v_function in
        select f.key as name, f.value as source, v_signatures ->> f.key as signature
        from jsonb_each_text('@sources@') as f
    loop
        v_new := to_regprocedure(v_function.signature);
        -- An overload that is not SECURITY DEFINER like our public functions is the user's own.
        select p.oid::regprocedure as function, p.proacl as acl into v_old
        from pg_proc as p
        where p.pronamespace = 'pgbaton'::regnamespace and p.proname = v_function.name::name
            and (p.oid = v_new or p.prosecdef or starts_with(p.proname, '_'))
        order by p.oid = v_new desc, p.oid
        limit 1;
        if v_new is not distinct from v_old.function then
            begin
                execute v_function.source;
                continue;
            exception
                when invalid_function_definition then null;
            end;
        end if;

        -- Read while they still name the function. An extension script may replace only members of the extension.
        v_statements := array(
            select distinct case
                when v_is_extension_script and not exists (
                    select from pg_depend as e where e.objid = o.oid and e.deptype = 'e'
                ) then format(
                    'alter extension pgbaton add %1$s; %2$s; alter extension pgbaton drop %1$s', o.name, o.definition
                )
                else o.definition
            end
            from pg_depend as d
            cross join lateral (
                select c.oid, 'view ' || c.oid::regclass::text as name, format(
                    'create or replace view %s %s as %s',
                    c.oid::regclass, 'with (' || array_to_string(c.reloptions, ', ') || ')', pg_get_viewdef(c.oid)
                ) as definition
                from pg_rewrite as r inner join pg_class as c on c.oid = r.ev_class
                where d.classid = 'pg_rewrite'::regclass and r.oid = d.objid and c.relkind = 'v'
                union all
                select d.objid, 'routine ' || d.objid::regprocedure::text, pg_get_functiondef(d.objid)
                where d.classid = 'pg_proc'::regclass
            ) as o
            where d.refclassid = 'pg_proc'::regclass and d.refobjid = v_old.function
        );
        execute format('alter routine %s rename to %I', v_old.function, '_obsolete_' || v_old.function::oid::text);
        execute v_function.source;
        v_new := to_regprocedure(v_function.signature);

        if v_old.acl is not null then
            v_statements := v_statements || array(
                select format(
                    'revoke all on routine %s from %s', v_new, coalesce(nullif(g.grantee, 0)::regrole::text, 'public')
                )
                from pg_proc as p cross join aclexplode(coalesce(p.proacl, acldefault('f', p.proowner))) as g
                where p.oid = v_new and g.grantee <> p.proowner
            ) || array(
                select format(
                    'grant execute on routine %s to %s %s', v_new,
                    coalesce(nullif(g.grantee, 0)::regrole::text, 'public'),
                    case when g.is_grantable then 'with grant option' end
                )
                from aclexplode(v_old.acl) as g
            );
            perform set_config(
                'pgbaton.existing_objects', (current_setting('pgbaton.existing_objects')::oid[] || v_new::oid)::text,
                true
            );
        end if;
        -- As the caller: the views may belong to another role than pgbaton does.
        perform set_config('role', current_setting('pgbaton.upgrading_role'), true);
        foreach v_statement in array v_statements loop
            execute v_statement;
        end loop;
        perform set_config('role', v_owner, true);

        select string_agg(distinct pg_describe_object(d.classid, d.objid, 0), ', ') into v_dependents
        from pg_depend as d
        where d.refclassid = 'pg_proc'::regclass and d.refobjid = v_old.function;
        if v_dependents is not null then
            raise exception using
                errcode = 'dependent_objects_still_exist',
                message = format('pgbaton.%s gets a new signature and is used by %s', v_function.name, v_dependents),
                hint = 'Nothing was changed. Drop that object, upgrade, and create it again.';
        end if;
    end loop;
end;
$upgrade$;
