-- Whether every open transaction that may make jobs claimable will see a sleeper's row. seen_from is a transaction id
-- that was assigned after the row committed.
-- Producers check for sleepers after they write. One that missed the row therefore has an id below seen_from, and holds
-- a row exclusive lock on span or ready_span until it ends. This is true if no such transaction is open. The caller
-- must check for jobs in a later statement, whose snapshot includes the jobs of those that have ended.
create or replace function pgbaton._is_seen_by_all(seen_from xid8)
returns boolean
language plpgsql volatile
as $$
begin
    -- No older transaction is open at all, so pg_locks need not be read.
    if pg_snapshot_xmin(pg_current_snapshot()) >= seen_from then
        return true;
    elsif not pgbaton._is_read_committed() then
        return false;  -- this snapshot would not see the jobs of a producer that has ended since
    end if;
    return not exists (
        -- Materialized, because two scans of pg_locks would see different moments.
        with held as materialized (
            select l.virtualtransaction, l.relation, l.transactionid, l.mode
            from pg_locks as l
            where l.granted and (
                (l.locktype = 'transactionid' and l.mode = 'ExclusiveLock')
                or (l.locktype = 'relation' and l.mode = 'RowExclusiveLock'
                    and l.relation in ('pgbaton.span'::regclass, 'pgbaton.ready_span'::regclass)
                    and l.database = (select d.oid from pg_database as d where d.datname = current_database()))
            )
        )
        select from held as w
        inner join held as x on x.virtualtransaction = w.virtualtransaction
        where w.relation is not null and age(x.transactionid) > age(seen_from::xid)
    );
end;
$$;
