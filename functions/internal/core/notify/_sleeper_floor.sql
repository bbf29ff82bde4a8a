-- The lowest id that a scan of sleepers must read; the rows below it are dead.
-- Call it before the statement that reads the rows. Otherwise a row could be renumbered and the floor raised after that
-- statement's snapshot, and the version that it sees would lie below the floor. Above READ COMMITTED the snapshot is
-- older in any case, so the result is 10,000 lower. Must stay inlinable.
create or replace function pgbaton._sleeper_floor()
returns bigint
language sql volatile
as $$
    select coalesce(pg_sequence_last_value('pgbaton.sleeper_floor_seq'), 0) - case
        when current_setting('transaction_isolation') in ('read committed', 'read uncommitted') then 0
        else 10000
    end
$$;
