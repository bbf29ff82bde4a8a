-- Locks and returns the current row of a queue, so that no other transaction changes its settings. Raises PB001, 22004,
-- or 40001 if it has changed since the snapshot.
create or replace function pgbaton._lock_queue_row(queue text)
returns pgbaton.queue
language plpgsql volatile
as $$
declare
    v_queue pgbaton.queue;
begin
    loop
        perform pgbaton._await_queue_row(queue);
        select q.* into v_queue from pgbaton.queue as q where q.name = _lock_queue_row.queue for no key update;
        exit when found;
        perform pgbaton._require_queue(queue);  -- raises, unless the queue was created in the meantime
    end loop;
    return v_queue;
end;
$$;
