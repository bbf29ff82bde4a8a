-- Subscribes a queue to the topics that match a pattern. Does nothing if the subscription exists. The queue gets one
-- job for a message, however many of its patterns match.
-- A queue-restricted role may only repeat a subscription, since a new one affects every publisher of its topics.
-- topic_pattern: dot-separated words, where * matches one word and # any number of words; up to 255 bytes.
-- Raises PB001, PB009, 22004 or 22023.
create or replace function pgbaton.subscribe(queue text, topic_pattern text)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue, 'operate');
begin
    perform pgbaton._check_topic(topic_pattern, true);
    if pgbaton._allowed_queues('operate') is not null and exists (
        select from pgbaton.subscription as s
        where s.queue_id = v_queue.id and s.topic_pattern = subscribe.topic_pattern
    ) then
        return;
    end if;
    perform pgbaton._require_all_queues('operate');
    insert into pgbaton.subscription (queue_id, topic_pattern, created_at)
    values (v_queue.id, topic_pattern, pgbaton._now())
    on conflict on constraint subscription_pkey do nothing;
end;
$$;
