-- _sleeper_floor for a call that may make jobs claimable. Above READ COMMITTED its snapshot may lack workers that are
-- idle now, so it records that for _has_snapshot_producers. Must stay inlinable.
create or replace function pgbaton._floor_for_waking()
returns bigint
language sql volatile
as $$
    select case
        when pgbaton._is_read_committed() then coalesce(pg_sequence_last_value('pgbaton.sleeper_floor_seq'), 0)
        else pgbaton._note_snapshot_producer()
    end
$$;
