-- Authorizes the action and returns the queue, which cannot be dropped or change its policy until the transaction ends.
-- Raises PB001, PB009, 22004, 55000 (sequences are behind), or 40001 if the queue has changed since the snapshot.
create or replace function pgbaton._lock_queue_shared(queue text, action text default 'enqueue')
returns pgbaton.queue
language plpgsql volatile
as $$
declare
    v_queue pgbaton.queue;
begin
    -- Shared by producers; exclusive for drop_queue and set_fifo_mode. Queues share 256 locks, so that publishing to
    -- thousands of queues fits in the lock table.
    perform pg_advisory_xact_lock_shared(pgbaton._advisory_class('queue policy'), hashtext(queue) & 255),
        pgbaton._require_sequences();
    if pgbaton._is_read_committed() then
        v_queue := pgbaton._require_queue(queue);
    else
        perform pg_advisory_xact_lock_shared(pgbaton._advisory_class('row gate'), hashtext(queue) & 255);
        -- Locking the row raises 40001 if it has changed since the snapshot.
        select q.* into v_queue from pgbaton.queue as q where q.name = _lock_queue_shared.queue for share;
        if not found then
            perform pgbaton._require_queue(queue);
        end if;
    end if;
    if v_queue.id <> all (pgbaton._allowed_queues(action)) then
        perform pgbaton._require_action(v_queue, action);
    end if;
    return v_queue;
end;
$$;
