-- Takes the baton lock of a key exclusively, without waiting. True means that later statements see every job of the key
-- and every decision made about it, and that no other transaction makes one until this one ends.
create or replace function pgbaton._try_baton_lock(queue_id integer, singleton_key text)
returns boolean
language plpgsql volatile
as $$
begin
    perform from pgbaton.baton_lock as l
    where l.queue_id = _try_baton_lock.queue_id and l.singleton_key = _try_baton_lock.singleton_key
    for update skip locked;
    return found;
end;
$$;
