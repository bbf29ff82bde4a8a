-- Removes a subscription and returns whether it existed. Jobs that it delivered remain.
-- topic_pattern: as it was given to subscribe.
-- Raises PB001 or 22004.
create or replace function pgbaton.unsubscribe(queue text, topic_pattern text)
returns boolean
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
begin
    perform pgbaton._require_action(v_queue, 'operate');
    delete from pgbaton.subscription as s
    where s.queue_id = v_queue.id and s.topic_pattern = unsubscribe.topic_pattern;
    return found;
end;
$$;
