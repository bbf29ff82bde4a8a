-- The process id of another session whose change of a queue makes claims skip it; 0 for a prepared transaction, and
-- null if there is none. A claim also gives way to a lock that is only awaited.
create or replace function pgbaton._queue_changer(queue_id integer)
returns integer
language plpgsql volatile
as $$
declare
    v_class integer := pgbaton._advisory_class('queue drain');
begin
    if pgbaton._is_advisory_lock_free(v_class, queue_id) then
        v_class := pgbaton._advisory_class('queue limits');
        if pgbaton._is_advisory_lock_free(v_class, queue_id) then
            return null;
        elsif not exists (select from pgbaton.queue as q where q.id = queue_id and q.is_limited) then
            return null;
        end if;
    end if;
    return (
        select coalesce(l.pid, 0) from pg_locks as l
        where l.locktype = 'advisory' and (l.classid, l.objid, l.objsubid) = (v_class::oid, queue_id::oid, 2)
            and l.database = (select d.oid from pg_database as d where d.datname = current_database())
            and l.mode = 'ExclusiveLock'
        order by l.granted desc, l.waitstart
        limit 1
    );
end;
$$;
