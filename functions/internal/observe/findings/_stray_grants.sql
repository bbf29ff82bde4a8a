-- The privileges that pgbaton's objects get when a restore creates them, and must not have. grantee 0 is PUBLIC.
--   * PUBLIC has no function, table, view or sequence.
--   * A role that has an internal object by a privilege that ALTER DEFAULT PRIVILEGES also gives it loses all objects
--     of that kind. It keeps SELECT, as for backups, if it was admitted to the schema by name.
-- The installer runs this body on databases of any build, so it must be one query that reads only the catalog.
create or replace function pgbaton._stray_grants()
returns table (kind text, object_id oid, owner oid, grantee oid)
language sql stable
as $$
    with objects as not materialized (
        select
            'routine' as kind, p.oid as id, p.proowner as owner, coalesce(p.proacl, acldefault('f', p.proowner)) as acl,
            starts_with(p.proname, '_') as is_internal
        from pg_proc as p
        where p.pronamespace = to_regnamespace('pgbaton') and (
            starts_with(p.proname, '_') or p.prorettype = 'trigger'::regtype
            or p.prosecdef and 'search_path=pg_catalog, pg_temp' = any (p.proconfig)
        )
        union all
        select case c.relkind when 'S' then 'sequence' else 'table' end, c.oid, c.relowner, c.relacl, c.relkind <> 'v'
        from pg_class as c
        where c.relnamespace = to_regnamespace('pgbaton') and c.relkind in ('r', 'p', 'S', 'v')
        union all
        select 'schema', n.oid, n.nspowner, n.nspacl, false
        from pg_namespace as n
        where n.nspname = 'pgbaton'
    ),

    -- Of any role, since a restore may create objects as one role and hand them to another.
    defaults as (
        select
            g.grantee, g.privilege_type,
            case d.defaclobjtype
                when 'f' then 'routine' when 'r' then 'table' when 'S' then 'sequence' when 'n' then 'schema'
            end as kind
        from pg_default_acl as d cross join lateral aclexplode(d.defaclacl) as g
        where d.defaclnamespace in (0, to_regnamespace('pgbaton'))
    ),

    entries as materialized (
        select o.kind, o.id, o.owner, o.is_internal, g.grantee, g.privilege_type
        from objects as o cross join lateral aclexplode(o.acl) as g
        -- The second condition is only for speed.
        where g.grantee <> o.owner and o.acl <> array[makeaclitem(o.owner, o.owner, 'EXECUTE', false)]
    ),

    admitted as (
        select e.grantee from entries as e
        where e.kind = 'schema' and not starts_with(pg_get_userbyid(e.grantee), 'pgbaton_')
        except
        select d.grantee from defaults as d where d.kind = 'schema'
    )

    select distinct e.kind, e.id as object_id, e.owner, e.grantee
    from entries as e
    where e.grantee = 0 and e.kind <> 'schema' or (e.kind, e.grantee) in (
        select i.kind, i.grantee
        from entries as i inner join defaults using (kind, grantee, privilege_type)
        where (i.is_internal or i.privilege_type = 'CREATE')
            and not (i.privilege_type = 'SELECT' and i.grantee in (select a.grantee from admitted as a))
    )
$$;
