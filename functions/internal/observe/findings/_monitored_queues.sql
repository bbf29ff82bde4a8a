-- The _queue_filter of a check of the whole database, which a caller without any queue may not see.
-- Raises PB001 or PB009.
create or replace function pgbaton._monitored_queues(queue text)
returns integer[]
language plpgsql stable
as $$
declare
    v_ids constant integer[] := pgbaton._queue_filter(queue, 'monitor');
begin
    if v_ids = '{}' then
        perform pgbaton._require_some_queue('monitor');
    end if;
    return v_ids;
end;
$$;
