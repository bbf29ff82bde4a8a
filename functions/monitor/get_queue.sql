-- A queue with its settings, limits and modes. Any role that may enqueue into, work on, monitor or operate the queue
-- may call it. For a producer or worker, description, running and next_start_at are null.
-- Raises PB001, PB009 or 22004.
create or replace function pgbaton.get_queue(queue text)
returns pgbaton.queue_info
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_actions constant text[] := array(
        select a.name from unnest('{enqueue,work,monitor,operate}'::text[]) as a (name)
        where (v_queue.id <> all (pgbaton._allowed_queues(a.name))) is not true
    );
begin
    if v_actions = '{}' then
        perform pgbaton._require_action(v_queue, 'monitor');
    end if;
    -- While no role is restricted, all actions are allowed, and only the privileges tell a monitor from a producer.
    return pgbaton._queue_info(
        v_queue, v_actions && '{monitor,operate}'
        and has_function_privilege(pgbaton._actor(), 'pgbaton.live_stats(text, integer, boolean)', 'execute')
    );
end;
$$;
