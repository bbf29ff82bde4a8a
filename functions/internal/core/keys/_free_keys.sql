-- Returns those of the distinct keys that are idle, so that their next job gets the baton. A key whose state cannot be
-- determined gets an event instead. The caller holds the producer locks; has_baton_locks is the result of _lock_keys.
-- may_rejoin: from _may_rejoin_keys.
create or replace function pgbaton._free_keys(
    queue_id integer, singleton_keys text[], has_baton_locks boolean, may_rejoin boolean default true
)
returns text[]
language plpgsql volatile
as $$
declare
    v_locked text[] := '{}';
    v_busy text[];
begin
    -- Without its baton lock, a key's state cannot be determined, so its jobs wait for the next claim.
    if has_baton_locks then
        v_locked := singleton_keys;
    elsif pgbaton._is_read_committed() then
        v_locked := array(
            select k.singleton_key from unnest(singleton_keys) as k (singleton_key)
            cross join lateral (
                select from pgbaton.baton_lock as l
                where l.queue_id = _free_keys.queue_id and l.singleton_key = k.singleton_key
                for key share skip locked  -- as in _lock_key
            ) as locked
        );
    end if;
    if cardinality(v_locked) < cardinality(singleton_keys) then
        perform pgbaton._add_key_events(array_agg(queue_id), array_agg(u.singleton_key))
        from unnest(singleton_keys) as u (singleton_key)
        where u.singleton_key not in (select s.singleton_key from unnest(v_locked) as s (singleton_key));
    end if;
    v_busy := pgbaton._busy_keys(queue_id, v_locked);
    if v_busy <> '{}' then
        v_locked := array(
            select s.singleton_key from unnest(v_locked) as s (singleton_key)
            where s.singleton_key not in (
                select b.singleton_key from unnest(v_busy) as b (singleton_key)
            )
        );
    end if;
    return case
        when may_rejoin and not has_baton_locks and v_locked <> '{}' then pgbaton._take_idle_keys(queue_id, v_locked)
        else v_locked
    end;
end;
$$;
