-- Locks the key_lock rows of distinct keys in the given order, creating those that are missing; true if all were.
-- Raises 40001, after waiting for its holder, for a row that was created after the snapshot.
create or replace function pgbaton._lock_key_rows(queue_id integer, singleton_keys text[])
returns boolean
language plpgsql volatile
as $$
declare
    v_expires_at constant timestamptz := pgbaton._now() + interval '1 hour';
    v_created integer;
begin
    -- The upsert locks an existing row without updating it. Each key is fully locked before the next one is tried.
    with created as (
        insert into pgbaton.key_lock as l (queue_id, singleton_key)
        select _lock_key_rows.queue_id, unnest(singleton_keys)
        on conflict on constraint key_lock_pkey do update set queue_id = excluded.queue_id
        where not pgbaton._await_unseen_key(l.queue_id, l.singleton_key)
        returning l.singleton_key, pgbaton._await_unseen_key(l.queue_id, l.singleton_key)
    )
    insert into pgbaton.baton_lock (queue_id, singleton_key, expires_at)
    select _lock_key_rows.queue_id, c.singleton_key, v_expires_at from created as c;
    get diagnostics v_created = row_count;
    return v_created = cardinality(singleton_keys);
end;
$$;
