-- _lock_queue_shared for an operator's call on one key. Also checks the key, and that the queue's policy uses batons.
-- Raises PB001, PB003, PB009, 22004 or 22023.
create or replace function pgbaton._lock_keyed_queue(queue text, singleton_key text)
returns pgbaton.queue
language plpgsql volatile
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue, 'operate');
begin
    if v_queue.policy not in ('fifo', 'singleton', 'stately') then
        raise exception using
            errcode = 'PB003',
            message = format('queue "%s" has the policy %s, where no job holds a key', queue, v_queue.policy),
            hint = 'Call pgbaton.pause_queue() to pause the whole queue.';
    end if;
    if singleton_key is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'singleton_key is null',
            hint = 'Name the key.';
    end if;
    if octet_length(singleton_key) > 1024 then
        perform pgbaton._check_key(v_queue, singleton_key);
    end if;
    return v_queue;
end;
$$;
