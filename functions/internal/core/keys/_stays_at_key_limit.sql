-- _is_at_key_limit for a caller that will leave the key without a holder if it is full. If one of its jobs may be
-- finishing concurrently, leaves an event so that the next claim checks again.
create or replace function pgbaton._stays_at_key_limit(queue_id integer, singleton_key text)
returns boolean
language plpgsql volatile
as $$
begin
    if not pgbaton._is_at_key_limit(queue_id, singleton_key) then
        return false;
    end if;
    if pgbaton._is_read_committed()
        and pg_try_advisory_xact_lock(pgbaton._advisory_class('key limit'), pgbaton._key_stripe(singleton_key))
    then
        -- Count again: any transaction that freed a slot without leaving an event (_release_key_slots) has ended.
        return pgbaton._is_at_key_limit(queue_id, singleton_key);
    end if;
    perform pgbaton._add_key_events(array[queue_id], array[singleton_key]);
    return true;
end;
$$;
