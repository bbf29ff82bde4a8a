-- Takes the baton lock of a key in the mode for choosing its holder, without waiting. That excludes all other decisions
-- about the key, but no producer whose job waits (_lock_key). So the key may have jobs that are not visible.
create or replace function pgbaton._try_promotion_lock(queue_id integer, singleton_key text)
returns boolean
language plpgsql volatile
as $$
begin
    perform from pgbaton.baton_lock as l
    where l.queue_id = _try_promotion_lock.queue_id and l.singleton_key = _try_promotion_lock.singleton_key
    for no key update skip locked;
    return found;
end;
$$;
