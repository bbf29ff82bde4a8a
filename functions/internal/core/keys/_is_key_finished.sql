-- Whether a key whose baton the caller has released has no job to pass it to, not even one of an open producer. This
-- is the check of _recheck_idle_keys for one key. Call it under READ COMMITTED.
create or replace function pgbaton._is_key_finished(queue_id integer, singleton_key text)
returns boolean
language plpgsql volatile
as $$
begin
    if not pgbaton._try_baton_lock(queue_id, singleton_key) then
        return false;
    end if;
    -- A new statement sees the jobs of every producer that held the lock.
    return not exists (
        select from only pgbaton.span as s
        where s.queue_id = _is_key_finished.queue_id and s.singleton_key = _is_key_finished.singleton_key
            and s.state = 'waiting'
    );
end;
$$;
