-- Takes the producer lock of a key until the transaction ends. Returns true if the key is idle, so that its next job
-- gets the baton. The single-key form of _lock_keys followed by _free_keys. may_rejoin: from _may_rejoin_keys.
create or replace function pgbaton._lock_key(queue_id integer, singleton_key text, may_rejoin boolean default true)
returns boolean
language plpgsql volatile
as $$
declare
    v_is_new constant boolean := pgbaton._lock_keys(queue_id, array[singleton_key]);
begin
    if v_is_new or (pgbaton._is_read_committed() and pgbaton._share_baton_lock(queue_id, singleton_key)) then
        -- A new statement: it sees what was committed while we waited for the lock.
        return cardinality(pgbaton._busy_keys(queue_id, array[singleton_key])) = 0
            and (v_is_new or not may_rejoin or pgbaton._take_idle_keys(queue_id, array[singleton_key]) <> '{}');
    end if;
    -- Either the baton lock is unavailable or our snapshot may be stale, so the key's state is unknown. The job waits,
    -- and the next claim passes the baton.
    perform pgbaton._add_key_events(array[queue_id], array[singleton_key]);
    return false;
end;
$$;
