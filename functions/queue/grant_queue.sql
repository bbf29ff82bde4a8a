-- Restricts a role and its members to the queues and actions (enqueue, work, operate, monitor) that are granted to it.
-- Both the login role and the current role apply: if both are restricted, the session may do only what both may, so SET
-- ROLE cannot widen access. A job in a queue where the role may not make the call is reported as not found.
--
-- The role stays restricted until unrestrict_role. Any other role may do on every queue what its membership in the
-- pgbaton roles allows. While any queue-restricted role exists, it must itself be a member of the role that a call
-- needs; running inside a member's function is not enough. Superusers are never restricted.
-- action: enqueue, work, operate or monitor.
-- Raises PB001, PB009 (the caller is queue-restricted), 42704 (no such role), 22004 or 22023.
create or replace function pgbaton.grant_queue(role name, queue text, action text)
returns void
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
    if not exists (select from pg_roles as r where r.rolname = role) then
        raise exception using
            errcode = 'undefined_object',
            message = format('role %s does not exist', coalesce(pgbaton._quoted(role), 'null')),
            hint = 'Create it and grant it pgbaton_producer, pgbaton_worker, pgbaton_operator or pgbaton_monitor.';
    end if;
    perform pgbaton._follow_roles();
    insert into pgbaton.queue_grant (queue_id, role_name, action, granted_at, role_id, server_id)
    values (v_queue.id, role, action, pgbaton._now(), to_regrole(quote_ident(role)), pgbaton._server_id())
    on conflict on constraint queue_grant_pkey do nothing;
    perform pgbaton._wake_queues(null);  -- idle workers must register again under the new grants
    perform pgbaton._audit('grant_queue', queue, null, null, format('%s to %s', action, role));
end;
$$;
