-- The statements that build the indexes of pending migrations without blocking anybody; the migrations then skip them.
-- Small tables need none. An interrupted build leaves an invalid index, which is dropped first.
select s.statement
from pg_catalog.jsonb_to_recordset('@indexes@') as w (script text, kind text, name text, relation text, definition text)
inner join pg_catalog.pg_namespace as n on n.nspname = 'pgbaton'
inner join pg_catalog.pg_class as t on n.oid = t.relnamespace and w.relation = t.relname
left join pg_catalog.pg_class as h on n.oid = h.relnamespace and h.relname = 'schema_history'
left join pg_catalog.pg_class as c on n.oid = c.relnamespace and w.name = c.relname
left join pg_catalog.pg_index as i on c.oid = i.indexrelid
cross join
    lateral (
        values
            (1, pg_catalog.format('drop index concurrently if exists pgbaton.%I', w.name)),
            (2, pg_catalog.format('create %s concurrently if not exists %I %s', w.kind, w.name, w.definition))
    ) as s (step, statement)
where
    pg_catalog.strpos(coalesce(pg_catalog.pg_get_viewdef(h.oid), ''), w.script) = 0
    and i.indisvalid is not true and (s.step = 2 or c.oid is not null)
    and pg_catalog.pg_has_role(t.relowner, 'usage') and pg_catalog.pg_relation_size(t.oid) > 1048576
order by w.name, s.step;
