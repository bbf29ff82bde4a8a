-- Takes the producer lock of a key until the transaction ends. Returns true if the key is idle, so that its next job
-- gets the baton. The single-key form of _lock_keys followed by _free_keys. may_rejoin: from _may_rejoin_keys.
create or replace function pgbaton._lock_key(queue_id integer, singleton_key text, may_rejoin boolean default true)
returns boolean
language plpgsql volatile
as $$
declare
    v_is_new boolean;
begin
    if pgbaton._is_read_committed() then
        -- The upsert locks an existing row without updating it.
        insert into pgbaton.key_lock (queue_id, singleton_key) values (queue_id, singleton_key)
        on conflict on constraint key_lock_pkey do update set queue_id = excluded.queue_id where false;
        v_is_new := case when pgbaton._await_unseen_key(queue_id, singleton_key) then
            found and pgbaton._key_order(singleton_key) is not null  -- refuses bytes that a batch could not order
        end;
        if v_is_new then
            insert into pgbaton.baton_lock (queue_id, singleton_key, expires_at)
            values (queue_id, singleton_key, pgbaton._now() + interval '1 hour');
        else
            -- Until this transaction ends, no other can conclude that the key has no jobs, but a claim can still
            -- promote a committed one.
            perform from pgbaton.baton_lock as l
            where l.queue_id = _lock_key.queue_id and l.singleton_key = _lock_key.singleton_key
            for key share skip locked;
        end if;
        -- The next statement sees what was committed while we waited for the lock.
        if found and not may_rejoin then
            -- The test of _busy_keys, in its order: a busy key has many dead holders. Such a queue has no key_limit.
            return not exists (
                select from only pgbaton.span as s
                where s.queue_id = _lock_key.queue_id and s.singleton_key = _lock_key.singleton_key
                    and s.state = 'waiting'
                order by s.queue_id desc, s.singleton_key desc, s.key_position desc
                limit 1 offset 0
            ) and not exists (
                select from pgbaton._key_holders(queue_id, singleton_key) as s
                offset 0
            );
        elsif found then
            return cardinality(pgbaton._busy_keys(queue_id, array[singleton_key])) = 0
                and (v_is_new or pgbaton._take_idle_keys(queue_id, array[singleton_key]) <> '{}');
        end if;
    else
        perform pgbaton._key_order(singleton_key);  -- refuses the same bytes
        perform pgbaton._lock_unseen_key(queue_id, singleton_key);
    end if;
    -- Either the baton lock is unavailable or our snapshot may be stale, so the key's state is unknown. The job waits,
    -- and the next claim passes the baton.
    perform pgbaton._add_key_events(array[queue_id], array[singleton_key]);
    return false;
end;
$$;
