-- Moves the rows of the daily partitions of formats 1 and 2 to the default partitions, and drops the daily ones.
-- locks: job, job_history, job_report, job_error, span
do $$
declare
    -- A row keeps the transaction that wrote it, so that the stream of ended jobs does not read it again.
    v_first_xid constant text := format(
        'coalesce(first_xid, (%1$s - ((%1$s - xmin::text::bigint) & 4294967295))::text::xid8)',
        pg_current_xact_id()::text::bigint + 1000000000
    );
    v_day record;
    v_count bigint;
begin
    for v_day in
        select i.inhrelid::regclass as name, i.inhparent::regclass as parent, (
            select string_agg(quote_ident(a.attname), ', ') from pg_attribute as a
            where a.attrelid = i.inhparent and a.attnum > 0 and not a.attisdropped
        ) as columns
        from pg_inherits as i inner join pg_class as c on c.oid = i.inhrelid
        where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'r' and c.relname ~ '_[0-9]{8}$'
        order by c.relname
    loop
        execute format('alter table %s detach partition %s', v_day.parent, v_day.name);
        execute format(
            'insert into %s (%s) select %s from %s',
            v_day.parent, v_day.columns, replace(v_day.columns, 'first_xid', v_first_xid), v_day.name
        );
        get diagnostics v_count = row_count;
        if v_count > 0 and current_setting('pgbaton.is_subscriber') = 'true' then
            raise exception using
                errcode = 'object_not_in_prerequisite_state',
                message = 'this subscriber still has jobs in the daily partitions of pgbaton 0.1',
                hint = 'First upgrade both databases with pgbaton 0.8.0, and wait until maintenance has moved them.';
        end if;
        execute format('drop table %s', v_day.name);
    end loop;
end;
$$;

-- Maintenance gave the jobs that it moved a day a thousand years earlier.
-- apply: unless replicated
do $$
begin
    if exists (select from pgbaton.job_history where day < '1500-01-01')
        or exists (select from pgbaton.span where day < '1500-01-01')
    then
        update pgbaton.job set day = day + 365243 where day < '1500-01-01';
        update pgbaton.job_report set day = day + 365243 where day < '1500-01-01';
        update pgbaton.span set day = day + 365243 where day < '1500-01-01';
        -- The move gave these rows their first_xid, unless they were written since.
        execute format(
            'update pgbaton.job_history set day = day + 365243, first_xid = %1$s where day < ''1500-01-01'';'
            'update pgbaton.job_error set day = day + 365243, first_xid = %1$s where day < ''1500-01-01''',
            format(
                'coalesce(first_xid, (%1$s - ((%1$s - xmin::text::bigint) & 4294967295))::text::xid8)',
                pg_current_xact_id()::text::bigint + 1000000000
            )
        );
    end if;
end;
$$;
delete from pgbaton.watermark where kind in ('empty day', 'days in use');
