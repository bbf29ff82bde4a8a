-- The sessions of this database that wait for a lock, each with the sessions that block it and those at the head of its
-- chain; 0 is a prepared transaction. is_producer: it has begun to lock keys. stripes: the locks that it has from
-- _lock_queue_shared. Examines the 200 longest waits.
create or replace function pgbaton._lock_waits()
returns table (pid integer, since timestamptz, is_producer boolean, stripes oid[], blocker integer)
language sql volatile
as $$
    with recursive waiters as materialized (
        select w.*, pg_blocking_pids(w.pid) as blockers
        from (
            select
                l.pid, min(l.waitstart) as since,
                bool_or(l.relation = 'pgbaton.key_lock'::regclass and l.mode = 'RowExclusiveLock') as is_producer,
                array_agg(l.objid) filter (
                    where l.classid = pgbaton._advisory_class('queue policy')::oid and l.mode = 'ShareLock'
                        and l.granted
                ) as stripes
            from pg_locks as l
            group by l.pid
            having bool_or(not l.granted)
                and bool_or(l.database = (select d.oid from pg_database as d where d.datname = current_database()))
            order by 2
            limit 200
        ) as w
    ), edges as materialized (
        select w.pid, unnest(w.blockers) as blocker from waiters as w
    ), waits as (
        select e.pid, e.blocker from edges as e where e.blocker not in (select w.pid from waiters as w)
        union
        select e.pid, w.blocker from waits as w inner join edges as e on e.blocker = w.pid
    )
    select w.pid, w.since, w.is_producer is true, w.stripes, b.blocker
    from waiters as w
    inner join (select * from waits union select * from edges) as b on b.pid = w.pid
$$;
