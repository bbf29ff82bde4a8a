-- Waits for a queue's open producers, keeps new ones out until the transaction ends, and returns the queue. All its
-- jobs are then visible. Raises PB001, PB009 (the caller may not operate it), 22004, or 40001 if the snapshot is not
-- current.
create or replace function pgbaton._lock_queue_exclusive(queue text)
returns pgbaton.queue
language plpgsql volatile
as $$
begin
    perform pgbaton._begin_queue_change(queue);
    perform pg_advisory_xact_lock(pgbaton._advisory_class('queue policy'), hashtext(queue) & 255);
    if not pgbaton._snapshot_is_current() then
        raise exception using
            errcode = 'serialization_failure',
            message = format('jobs may have been added to queue "%s" since the snapshot of this transaction', queue),
            hint = 'Run the transaction again, with this call first, or use READ COMMITTED.';
    end if;
    return pgbaton._require_queue(queue);
end;
$$;
