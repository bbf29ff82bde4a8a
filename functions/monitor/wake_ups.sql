-- The total number of notifications that woke idle workers, across all queues; null for a queue-restricted role. It
-- never decreases, so it suits a monitoring counter. A call that makes jobs claimable counts one for each worker that
-- it wakes, even if it is rolled back; PostgreSQL delivers one such notification per worker for all calls of a
-- transaction. Notifications that tell a worker to check later (take_turns of wait_for_jobs) are not counted. On a
-- standby server, and after a crash, the count may be up to 32 too high.
create or replace function pgbaton.wake_ups()
returns bigint
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
begin
    if pgbaton._allowed_queues('monitor') is not null then
        return null;
    end if;
    return coalesce(pg_sequence_last_value('pgbaton.wake_up_seq'), 0);
end;
$$;
