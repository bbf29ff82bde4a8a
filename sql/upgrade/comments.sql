-- Sets the comments of tables, columns, views and types, so migrations need none. Only those that differ: COMMENT
-- waits for a vacuum of its table.
do $upgrade$
declare
    v_comment record;
begin
    for v_comment in
        select c.kind, c.name, c.description
        from jsonb_to_recordset('@comments@') as c (kind text, name text, description text)
        cross join pg_get_object_address(
            replace(c.kind, 'column', 'table column'),
            case c.kind when 'type' then array[c.name] else string_to_array(c.name, '.') end, '{}'
        ) as o
        where c.description is distinct from (
            select d.description from pg_description as d
            where d.objoid = o.objid and d.classoid = o.classid and d.objsubid = o.objsubid
        )
    loop
        execute format('comment on %s %s is %L', v_comment.kind, v_comment.name, v_comment.description);
    end loop;
end;
$upgrade$;
