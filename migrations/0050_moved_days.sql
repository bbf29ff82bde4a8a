-- Maintenance set back the day of each job that it moved out of a daily partition by a thousand years. This undoes it.
-- locks: span

-- Finds the last such job while calls go on, since no index has the day of a span. If daily partitions remain,
-- maintenance may still move any job.
-- apply: before the locks
do $$
declare
    v_last_id bigint := 0;
begin
    if exists (select from pg_tables where schemaname = 'pgbaton' and tablename ~ '^job.*_[0-9]{8}$') then
        v_last_id := 9223372036854775807;
    else
        select coalesce(max(m.hi), 0) into v_last_id
        from (
            select hi from pgbaton.span where day < '1500-01-01'
            union all
            select hi from pgbaton.job_history where day < '1500-01-01'
        ) as m;
    end if;
    perform set_config('pgbaton.last_moved_id', v_last_id::text, true);
    -- Calls lock span and queue in either order, so both are hard to get under load.
    if v_last_id = 0 then
        perform set_config('pgbaton.pending_scripts', array_remove(
            current_setting('pgbaton.pending_scripts')::text[], 'migrations/0050_moved_days'
        )::text, true);
    end if;
end;
$$;

-- apply: unless replicated
do $$
declare
    v_last_id constant bigint := current_setting('pgbaton.last_moved_id');
    -- A row keeps the transaction that wrote it, so that the stream of ended jobs does not read it again.
    v_first_xid constant text := format(
        ', first_xid = coalesce(first_xid, (%1$s - ((%1$s - xmin::text::bigint) & 4294967295))::text::xid8)',
        pg_current_xact_id()::text::bigint + 1000000000
    );
    v_table record;
begin
    for v_table in
        select * from (
            values
            ('job', 'id <= $1', ''),
            ('job_report', 'job_id <= $1', ''),
            ('span', 'lo <= $1 and hi <= $1', ''),
            ('job_history', 'lo <= $1', v_first_xid),
            ('job_error', 'job_id <= $1', v_first_xid)
        ) as t (name, bound, more)
    loop
        execute format(
            'update pgbaton.%I set day = day + 365243 %s where day < ''1500-01-01'' and %s',
            v_table.name, v_table.more, v_table.bound
        ) using v_last_id;
    end loop;
end;
$$;
