-- Takes the baton lock of a key in the mode of producers, without waiting. Until this transaction ends, no other can
-- conclude that the key has no jobs, but a claim can still promote a committed one.
create or replace function pgbaton._share_baton_lock(queue_id integer, singleton_key text)
returns boolean
language plpgsql volatile
as $$
begin
    perform from pgbaton.baton_lock as l
    where l.queue_id = _share_baton_lock.queue_id and l.singleton_key = _share_baton_lock.singleton_key
    for key share skip locked;
    return found;
end;
$$;
