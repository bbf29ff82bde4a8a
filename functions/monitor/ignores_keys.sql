-- Whether a singleton_key in this queue deserves a warning: the policy is standard, so keys order nothing, and the
-- setting key_warning is not off. Producers and workers may call it too.
-- Raises PB001, PB009 (the caller may not enqueue into, work on or monitor the queue) or 22004.
create or replace function pgbaton.ignores_keys(queue text)
returns boolean
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
begin
    if v_queue.id <> all (pgbaton._allowed_queues('enqueue')) and v_queue.id <> all (pgbaton._allowed_queues('work'))
    then
        perform pgbaton._require_action(v_queue, 'monitor');
    end if;
    return v_queue.policy = 'standard' and not exists (
        select from pgbaton.setting as s where s.queue_id = v_queue.id and s.name = 'key_warning' and s.value = 'off'
    );
end;
$$;
