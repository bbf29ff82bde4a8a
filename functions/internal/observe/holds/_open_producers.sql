-- The other sessions that may have locked keys of a queue and do not wait themselves; 0 for a prepared transaction, and
-- null if there is none. Gives only _lasting_sessions. A session whose state is hidden also counts as at work while it
-- holds a snapshot, as a running statement does, unless another one waits for it.
create or replace function pgbaton._open_producers(queue text)
returns integer[]
language sql volatile
as $$
    select pgbaton._lasting_sessions(array_agg(p.pid))
    from (
        select coalesce(l.pid, 0) as pid from pg_locks as l
        where not l.granted or l.database = (select d.oid from pg_database as d where d.datname = current_database())
        group by l.pid, l.virtualtransaction
        having bool_and(l.granted)
            and bool_or(l.relation = 'pgbaton.key_lock'::regclass and l.mode = 'RowExclusiveLock')
            and bool_or(  -- the lock of _lock_queue_shared
                (l.classid, l.objid) = (pgbaton._advisory_class('queue policy')::oid, (hashtext(queue) & 255)::oid)
            )
    ) as p
    where p.pid <> pg_backend_pid() and not exists (
        select from pg_stat_activity as a
        where a.pid = p.pid and a.state is null and a.backend_xmin is not null
            and not exists (select from pgbaton._lock_waits() as w where w.blocker = p.pid)
    )
$$;
