-- The readings of _find_server_limits. pid: the transaction for which others may wait; 0 if it is prepared.
create or replace function pgbaton._server_readings(at timestamptz)
returns table (kind text, name text, reading numeric, pid integer)
language sql stable
as $$
    -- A transaction holds back vacuum through its snapshot or, if it is idle after writing, through its xid. Those of
    -- other databases do not affect this one, and vacuum ignores the snapshot of another vacuum.
    (
        select 'oldest snapshot', 'session ' || a.pid, extract(epoch from at - a.xact_start) / 60, a.pid
        from pg_stat_activity as a
        where num_nonnulls(a.backend_xmin, a.backend_xid) > 0 and a.datname = current_database()
            and a.pid <> pg_backend_pid() and a.xact_start is not null
            and coalesce(a.leader_pid, a.pid) not in (select v.pid from pg_stat_progress_vacuum as v)
        order by a.xact_start
        limit 1
    )
    union all
    (
        -- A wait does not show which prepared transaction it is for.
        select
            'prepared transactions', p.gid, extract(epoch from at - p.prepared) / 60,
            case when count(*) over () = 1 then 0 end
        from pg_prepared_xacts as p
        where p.database = current_database()
        order by p.prepared
        limit 1
    )
    union all
    select 'standbys', coalesce(nullif(r.application_name, ''), 'of process ' || r.pid), age(r.backend_xmin), null
    from pg_stat_replication as r
    where r.backend_xmin is not null
    union all
    select 'replication slots', s.slot_name::text, age(coalesce(s.xmin, s.catalog_xmin)), null
    from pg_replication_slots as s
    union all
    select 'dead rows', null, sum(pg_stat_get_dead_tuples(t.id)), null
    from unnest('{pgbaton.span,pgbaton.ready_span,pgbaton.leased_span}'::regclass[]) as t (id)
    having sum(pg_stat_get_dead_tuples(t.id)) > 5 * sum(pg_stat_get_live_tuples(t.id))
    union all
    select 'notify queue', null, 100 * pg_notification_queue_usage()::numeric, null
    union all
    -- Shared row locks use multixact ids, which wrap around in the same way.
    select 'transaction ids', null, greatest(age(d.datfrozenxid), mxid_age(d.datminmxid)), null
    from pg_database as d
    where d.datname = current_database()
    union all
    select 'id headroom', s.sequencename::text, 100.0 * s.last_value / s.max_value, null
    from pg_sequences as s
    where s.schemaname = 'pgbaton'
$$;
