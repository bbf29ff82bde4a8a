-- The process ids of the other sessions that may hold the row of a table with this xmax; 0 for a prepared transaction,
-- and null if there is none. A subtransaction does not show its parent, so it gives every older writer of the table.
-- Gives only _lasting_sessions, which ordinary claims are not.
-- limited_id: if not null, only sessions that claim under the limits of this queue.
create or replace function pgbaton._row_lockers(table_id oid, locker xid, limited_id integer default null)
returns integer[]
language plpgsql volatile
as $$
declare
    v_beyond constant bigint := pg_snapshot_xmax(pg_current_snapshot())::text::bigint + 1000000000;
    v_xids xid[] := array[locker];
    v_open bigint[];
    v_xid bigint;
begin
    if locker = xid '0' then
        return null;
    end if;
    -- SQL cannot tell whether an xmax is a transaction or a multixact, so both readings are tried.
    if mxid_age(locker) between 1 and (select mxid_age(c.relminmxid) from pg_class as c where c.oid = table_id) then
        v_xids := v_xids || array(select m.xid from pg_get_multixact_members(locker) as m);
    end if;
    foreach locker in array v_xids loop
        v_xid := pgbaton._full_xid(locker, v_beyond);
        begin
            if pg_xact_status(greatest(v_xid, 2)::text::xid8) = 'in progress' then
                v_open := v_open || v_xid;
            end if;
        exception when invalid_parameter_value then  -- it is in the future
            null;
        end;
    end loop;
    if v_open is null then
        return null;
    end if;
    return pgbaton._lasting_sessions((
        with locks as materialized (
            select l.*, pgbaton._full_xid(l.transactionid, v_beyond) as full_xid from pg_locks as l
            where l.granted and (
                l.locktype = 'transactionid'
                or l.database = (select d.oid from pg_database as d where d.datname = current_database())
            )
        ), writers as materialized (
            select coalesce(l.pid, 0) as pid, bool_or(l.full_xid = any (v_open)) as is_certain from locks as l
            group by l.pid, l.virtualtransaction
            having min(l.full_xid) <= any (v_open)
                and bool_or(l.relation = table_id and l.mode <> 'AccessShareLock')
                and bool_or(limited_id is null or (l.classid, l.objid) = (
                    pgbaton._advisory_class('queue limits')::oid, limited_id::oid
                ))
        )
        select array_agg(w.pid order by w.pid) from writers as w
        where (w.is_certain or not v_open <@ array(select l.full_xid from locks as l))
            and w.pid <> pg_backend_pid()
    ));
end;
$$;
