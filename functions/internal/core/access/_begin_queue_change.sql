-- Takes the change lock of a queue until the transaction ends, and returns the queue. This serialises calls that drop
-- it or change its policy, limits or settings. Raises PB001, PB009 (the caller may not operate it) or 22004.
create or replace function pgbaton._begin_queue_change(queue text)
returns pgbaton.queue
language plpgsql volatile
as $$
declare
    v_queue pgbaton.queue := pgbaton._require_queue(queue);
begin
    -- Check before locking, so that an unauthorized caller blocks no one.
    perform pgbaton._require_action(v_queue, 'operate');
    perform pg_advisory_xact_lock(pgbaton._advisory_class('queue change'), hashtext(queue));
    v_queue := pgbaton._require_queue(queue);  -- it may have been dropped and created again
    perform pgbaton._require_action(v_queue, 'operate');
    return v_queue;
end;
$$;
