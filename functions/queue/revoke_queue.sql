-- Revokes a grant and returns whether it existed. The role stays restricted, also without any grant.
-- action: enqueue, work, operate or monitor.
-- Raises PB001, PB009 (the caller is queue-restricted), 22004 or 22023.
create or replace function pgbaton.revoke_queue(role name, queue text, action text)
returns boolean
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue pgbaton.queue;
begin
    perform pgbaton._touch_queues();
    v_queue := pgbaton._require_queue(queue);
    perform pgbaton._require_all_queues('operate');
    perform pgbaton._check_action(action);
    if role is not null and pgbaton._revoke_grants(v_queue.id, role, action) then
        perform pgbaton._wake_queues(null);  -- idle workers must register again under the new grants
        perform pgbaton._audit('revoke_queue', queue, null, null, format('%s from %s', action, role));
        return true;
    end if;
    return false;
end;
$$;
