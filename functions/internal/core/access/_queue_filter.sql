-- Resolves an optional queue argument to ids: the named queue, otherwise those on which the caller may perform the
-- action. Null means all. Raises PB001 or PB009.
create or replace function pgbaton._queue_filter(queue text, action text)
returns integer[]
language plpgsql stable
as $$
declare
    v_queue pgbaton.queue;
begin
    if queue is null then
        return pgbaton._allowed_queues(action);
    end if;
    v_queue := pgbaton._require_queue(queue);
    perform pgbaton._require_action(v_queue, action);
    return array[v_queue.id];
end;
$$;
