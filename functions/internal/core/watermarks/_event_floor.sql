-- The lowest id of release rows and rewinds that a claim must read, or null if all have been processed. Under READ
-- COMMITTED it reads only sequences.
-- Call it before the statement that reads the rows. Otherwise a row could be replaced and the floor raised after that
-- statement's snapshot, which would then see neither version. For the same reason a transaction above READ COMMITTED
-- uses the watermark that its own snapshot sees. Must stay inlinable.
create or replace function pgbaton._event_floor()
returns bigint
language sql volatile
as $$
    select case
        when current_setting('transaction_isolation') not in ('read committed', 'read uncommitted')
            then pgbaton._event_watermark()
        when pg_sequence_last_value('pgbaton.baton_release_id_seq')
            >= coalesce(pg_sequence_last_value('pgbaton.release_floor_seq'), 1)
            then coalesce(pg_sequence_last_value('pgbaton.release_floor_seq'), 1)
    end
$$;
