-- Creates the missing lock rows of these distinct keys, as far as possible without waiting.
create or replace function pgbaton._restore_key_locks(queue_ids integer[], singleton_keys text[])
returns void
language plpgsql volatile
as $$
declare
    v_missing record;
begin
    for v_missing in
        select k.queue_id, array_agg(k.singleton_key) as keys
        from unnest(queue_ids, singleton_keys) as k (queue_id, singleton_key)
        where not exists (
            select from pgbaton.baton_lock as l
            where l.queue_id = k.queue_id and l.singleton_key = k.singleton_key
            offset 0
        )
        group by k.queue_id
    loop
        if pgbaton._try_lock_key_rows(v_missing.queue_id, v_missing.keys) then
            -- That call creates a baton lock only together with its key lock.
            insert into pgbaton.baton_lock (queue_id, singleton_key, expires_at)
            select v_missing.queue_id, unnest(v_missing.keys), pgbaton._now() + interval '1 hour'
            on conflict do nothing;
        elsif cardinality(v_missing.keys) > 1 then
            -- An open producer is creating some of them. Try a few singly, and leave the rest to later calls.
            perform pgbaton._try_lock_key_rows(v_missing.queue_id, array[s.key])
            from (select u.key from unnest(v_missing.keys) as u (key) order by random() limit 8) as s;
        end if;
    end loop;
end;
$$;
