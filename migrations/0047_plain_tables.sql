-- job, job_history, job_report and job_error become plain tables. Each default partition takes the place of its parent,
-- so only the rows of the daily partitions of formats 1 and 2 are copied.
-- Calls read queue before these tables. Once it is locked, the others are free, and no call waits inside a function
-- that names a partition.
-- locks: jobs, live_jobs, finished_jobs, queue, job, job_history, job_report, job_error

-- Logical replication matches tables by name. A subscriber that is not renamed at the same change as its publisher
-- either stops for good or skips rows.
do $$
declare
    v_tables constant text := '^job(_history|_report|_error)?';
    v_partitions constant text := v_tables || '_(default|[0-9]{8})$';
    v_users constant text := (
        select string_agg(u.name, ', ' order by u.name)
        from (
            select format('subscription %I', s.subname)
            from pg_subscription as s
            inner join pg_subscription_rel as r on r.srsubid = s.oid
            inner join pg_class as c on c.oid = r.srrelid and c.relnamespace = 'pgbaton'::regnamespace
            where s.subenabled and (c.relname ~ (v_tables || '$') or c.relname ~ v_partitions)
            union
            select unnest(array[format('publication %I', p.pubname), format('replication slot %I', s.slot_name)])
            from pg_publication_tables as p cross join pg_replication_slots as s
            where p.schemaname = 'pgbaton' and p.tablename ~ v_partitions
                and s.active and s.plugin = 'pgoutput' and s.database = current_database()
        ) as u (name)
    );
begin
    if v_users is not null then
        raise exception using
            errcode = 'object_not_in_prerequisite_state',
            message = format('this upgrade renames tables that are being replicated, through %s', v_users),
            hint = 'Nothing was changed. Stop the programs that use pgbaton, let each subscriber catch up, and disable '
                'its subscription. The changelog has the remaining steps, under "Upgrading from 0.8.0".';
    end if;
end;
$$;

-- Refuses what would be dropped with the partitioned tables, or cannot follow to the plain ones.
do $$
declare
    v_objects constant text := (
        with parent as (
            select c.oid, c.reltype, t.typarray, c.relrowsecurity
            from pg_class as c inner join pg_type as t on t.oid = c.reltype
            where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'p'
                and c.relname in ('job', 'job_history', 'job_report', 'job_error')
        ), handled (classid, objid) as (
            select c.tableoid, c.oid from pg_class as c where c.relispartition or c.relkind = 'I'
            union all
            select k.tableoid, k.oid from pg_constraint as k where k.contype <> 'f'
            union all
            select r.tableoid, r.oid from pg_rewrite as r inner join pg_class as c on c.oid = r.ev_class
            where c.relkind = 'v' and r.rulename = '_RETURN'
            union all
            select p.tableoid, p.oid from pg_proc as p
            where p.pronamespace = 'pgbaton'::regnamespace and starts_with(p.proname, '_')
            union all
            select a.tableoid, a.oid from pg_attrdef as a
            union all
            select r.tableoid, r.oid from pg_publication_rel as r
        )
        select string_agg(o.name, ', ' order by o.name)
        from (
            select pg_describe_object(d.classid, d.objid, d.objsubid)
            from parent as p
            inner join pg_depend as d on (d.refclassid, d.refobjid) in (
                ('pg_class'::regclass, p.oid), ('pg_type'::regclass, p.reltype), ('pg_type'::regclass, p.typarray)
            )
            where d.deptype <> 'i' and (d.classid, d.objid) not in (table handled)
            union
            select format('row security on table %s', p.oid::regclass) from parent as p where p.relrowsecurity
        ) as o (name)
    );
begin
    if v_objects is not null then
        raise exception using errcode = 'dependent_objects_still_exist', detail = v_objects;
    end if;
end;
$$;

do $$
declare
    v_owner constant text := current_user;
    v_is_extension constant boolean := exists (select from pg_extension where extname = 'pgbaton');
    -- A row keeps the transaction that wrote it, so that the stream of ended jobs does not read it again.
    v_first_xid constant text := format(
        'coalesce(first_xid, (%1$s - ((%1$s - xmin::text::bigint) & 4294967295))::text::xid8)',
        pg_current_xact_id()::text::bigint + 1000000000
    );
    v_name text;
    v_parent regclass;
    v_table regclass;
    v_columns text;
    v_objects text[];
    v_owners regrole[];
    v_moves text[];
    v_renames text[];
    v_statement text;
    v_step record;
    v_count bigint;
begin
    foreach v_name in array array['job', 'job_history', 'job_report', 'job_error'] loop
        v_parent := 'pgbaton.' || v_name;
        v_table := 'pgbaton.' || v_name || '_default';

        -- The statements that move views, grants and publications, written while the parent has its name.
        select array_agg(m.object), array_agg(m.owner), array_agg(m.statement) into v_objects, v_owners, v_moves
        from (
            select 'view ' || c.oid::regclass::text, c.relowner, format(
                -- An extension script may replace only members of the extension.
                case
                    when v_is_extension and not exists (
                        select from pg_depend as e where (e.classid, e.objid, e.deptype) = (c.tableoid, c.oid, 'e')
                    ) then 'alter extension pgbaton add view %1$s; create or replace view %1$s %2$s as %3$s '
                        'alter extension pgbaton drop view %1$s'
                    else 'create or replace view %1$s %2$s as %3$s'
                end,
                c.oid::regclass, 'with (' || array_to_string(c.reloptions, ', ') || ')', pg_get_viewdef(c.oid)
            )
            from pg_class as c
            where c.oid in (
                select r.ev_class from pg_depend as d inner join pg_rewrite as r on r.oid = d.objid
                where d.classid = r.tableoid and d.refclassid = c.tableoid and d.refobjid = v_parent
            )
            union all
            select 'a grant', g.relowner, format(
                'grant %s %s on pgbaton.%I to %s %s', g.privilege_type, '(' || quote_ident(g.attname) || ')', v_name,
                coalesce(nullif(g.grantee, 0)::regrole::text, 'public'),
                case when g.is_grantable then 'with grant option' end
            )
            from (
                select c.relowner, o.attname, e.*
                from pg_class as c
                cross join lateral (
                    select null::name, c.relacl
                    union all
                    select a.attname, a.attacl from pg_attribute as a where a.attrelid = c.oid and not a.attisdropped
                ) as o (attname, acl)
                cross join aclexplode(o.acl) as e
                where c.oid = v_parent and e.grantee <> c.relowner
            ) as g
            union all
            select 'publication ' || quote_ident(p.pubname), p.pubowner, format(
                'alter publication %I add table pgbaton.%I %s %s', p.pubname, v_name,
                (
                    select '(' || string_agg(quote_ident(a.attname), ', ') || ')' from pg_attribute as a
                    where a.attrelid = v_parent and a.attnum = any (r.prattrs)
                ),
                'where (' || pg_get_expr(r.prqual, v_parent) || ')'
            )
            from pg_publication_rel as r inner join pg_publication as p on p.oid = r.prpubid
            where r.prrelid = v_parent
                and not exists (select from pg_publication_rel as o where o.prpubid = p.oid and o.prrelid = v_table)
        ) as m (object, owner, statement);
        v_renames := array(
            select format('alter index %s rename to %I', i.indexrelid::regclass, c.relname)
            from pg_index as i
            inner join pg_inherits as h on h.inhrelid = i.indexrelid
            inner join pg_class as c on c.oid = h.inhparent
            where i.indrelid = v_table
        );

        execute format('alter table %s detach partition %s', v_parent, v_table);
        execute format('alter table %s rename to %I', v_parent, v_name || '_partitioned');
        execute format('alter table %s rename to %I', v_table, v_name);
        for v_step in select * from unnest(v_objects, v_owners, v_moves) as m (object, owner, statement) loop
            -- What belongs to another role than pgbaton does is changed as the caller.
            if not pg_has_role(v_step.owner, 'usage') then
                perform set_config('role', current_setting('pgbaton.upgrading_role'), true);
            end if;
            begin
                execute v_step.statement;
            exception
                when insufficient_privilege then
                    raise exception using
                        errcode = 'insufficient_privilege',
                        message = format(
                            '%s of role %s uses pgbaton.%s, which the upgrade replaces: %s',
                            v_step.object, v_step.owner, v_name, sqlerrm
                        ),
                        hint = 'Nothing was changed. Upgrade as a superuser, or drop it, upgrade, and create it again.';
            end;
            perform set_config('role', v_owner, true);
        end loop;

        select string_agg(quote_ident(a.attname), ', ') into v_columns
        from pg_attribute as a where a.attrelid = v_parent and a.attnum > 0 and not a.attisdropped;
        execute format(
            'insert into %s (%s) select %s from %s',
            v_table, v_columns, replace(v_columns, 'first_xid', v_first_xid), v_parent
        );
        get diagnostics v_count = row_count;
        if v_count > 0 and current_setting('pgbaton.is_subscriber') = 'true' then
            raise exception using
                errcode = 'object_not_in_prerequisite_state',
                message = 'this subscriber still has jobs in the daily partitions of pgbaton 0.1',
                hint = 'First upgrade both databases with pgbaton 0.8.0, and wait until maintenance has moved them.';
        end if;

        -- The functions that take or return the parent's rows are created again after the migrations.
        for v_statement in
            select distinct format('drop function %s', d.objid::regprocedure)
            from pg_type as t inner join pg_depend as d on d.refobjid in (t.oid, t.typarray)
            where t.typrelid = v_parent and d.refclassid = t.tableoid and d.classid = 'pg_proc'::regclass
            union all
            select format('alter extension pgbaton drop table %s', t.relid)
            from pg_partition_tree(v_parent) as t inner join pg_extension as e on t.relid = any (e.extconfig)
        loop
            execute v_statement;
        end loop;
        execute format('drop table %s', v_parent);
        foreach v_statement in array v_renames loop
            execute v_statement;
        end loop;
    end loop;
end;
$$;

-- apply: unless replicated
delete from pgbaton.watermark
where kind in ('empty day', 'days in use');
