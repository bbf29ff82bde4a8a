-- Lets roles with grants of their own keep doing what they did. A role gets new objects if it holds, itself or
-- through other roles:
--   * all earlier functions of one of the pgbaton roles, or
--   * SELECT on all earlier tables, or sequences, as a role for backups or replication has.
do $$
declare
    v_by_role constant jsonb := '@grants@';
    v_new constant oid[] := current_setting('pgbaton.new_objects');
    v_statement text;
begin
    for v_statement in
        with object as (
            select
                p.oid, p.proname::text as name, 'routine' as kind, p.proowner as owner, p.proacl as acl,
                'EXECUTE' as privilege, p.oid::regprocedure::text as target, p.oid = any (v_new) as is_new
            from pg_proc as p
            where p.pronamespace = 'pgbaton'::regnamespace and p.prosecdef and p.prorettype <> 'trigger'::regtype
                and exists (select from jsonb_each(v_by_role) as r where r.value ? p.proname)
            union all
            select
                c.oid, c.relname::text, case c.relkind when 'S' then 'sequence' else 'table' end,
                c.relowner, c.relacl, 'SELECT', c.oid::regclass::text, c.oid = any (v_new)
            from pg_class as c
            where c.relnamespace = 'pgbaton'::regnamespace and c.relkind in ('r', 'S')
        ), rule as (
            select
                array_agg(o.name) filter (where not o.is_new) as needs,
                array_agg(o.name) filter (where o.is_new) as gets
            from object as o
            left join jsonb_each(v_by_role) as r on o.kind = 'routine' and r.value ? o.name
            group by o.kind, r.key
        ), grantee as (
            select distinct g.grantee as oid, coalesce(pg_get_userbyid(nullif(g.grantee, 0)), 'public') as name
            from object as o cross join aclexplode(o.acl) as g
            where not o.is_new and g.grantee <> o.owner
        )
        select distinct format(
            'grant %s on %s %s to %s', o.privilege, o.kind, o.target,
            coalesce(nullif(g.oid, 0)::regrole::text, 'public')
        )
        from rule as r
        cross join grantee as g
        inner join object as o on o.name = any (r.gets) and o.is_new
        where
            cardinality(r.needs) = (
                select count(distinct n.name) from object as n
                where n.name = any (r.needs) and not n.is_new and case n.kind
                    when 'routine' then has_function_privilege(g.name, n.oid, n.privilege)
                    else has_table_privilege(g.name, n.oid, n.privilege)
                end
            )
            -- Not what it has through a membership, so that revoking the membership still takes it away.
            and exists (
                select from object as n cross join aclexplode(n.acl) as a
                where n.name = any (r.needs) and a.grantee = g.oid
            )
            and case o.kind
                when 'routine' then not has_function_privilege(g.name, o.oid, o.privilege)
                else not has_table_privilege(g.name, o.oid, o.privilege)
            end
    loop
        execute v_statement;
    end loop;
end;
$$;
