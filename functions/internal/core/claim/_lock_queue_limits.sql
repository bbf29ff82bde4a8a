-- Locks a queue for a change of its limits, and returns it. If the queue has limits, or gets the given max_running or
-- key_limit, no claim of it is open afterwards and none starts jobs until this transaction ends.
-- Raises PB001, PB009, 22004, or 40001 if the transaction's snapshot is out of date.
create or replace function pgbaton._lock_queue_limits(queue text, max_running integer, key_limit integer)
returns pgbaton.queue
language plpgsql volatile
as $$
declare
    v_id constant integer := (pgbaton._begin_queue_change(queue)).id;
begin
    -- Waits for claims that hold permits. Later claims only try this lock, and skip the queue.
    perform pg_advisory_xact_lock(pgbaton._advisory_class('queue limits'), v_id);
    if (max_running is not null and not exists (
        select from pgbaton.queue_limit as l where l.queue_id = v_id and l.kind = 'running'
    )) or coalesce(key_limit, 1) <> coalesce((
        select l.size from pgbaton.queue_limit as l where l.queue_id = v_id and l.kind = 'key'
    ), 1) then
        -- Also wait for claims that saw no such limit, so that all running jobs can be counted. A claim that picks a
        -- job after this point notices the new limit.
        perform pgbaton._quiesce_queue(queue, with_jobs => true);
    elsif not pgbaton._snapshot_is_current() then  -- must be checked before this transaction writes
        raise exception using
            errcode = 'serialization_failure',
            message = format('limits of queue "%s" may have changed since the snapshot of this transaction', queue),
            hint = 'Run the transaction again, with this call first.';
    end if;
    return pgbaton._lock_queue_row(queue);
end;
$$;
