-- Lifts a role's restriction and deletes its grants, so that it may use every queue. Returns whether it had one. A role
-- that belongs to another restricted role is still restricted by that one.
-- role: its name; it need not exist any more.
-- Raises PB009 (the caller is queue-restricted) or 22004.
create or replace function pgbaton.unrestrict_role(role name)
returns boolean
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
begin
    perform pgbaton._touch_queues();
    perform pgbaton._require_all_queues('operate');
    if role is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'role is null',
            hint = 'Name a role that grant_queue() has restricted.';
    end if;
    perform pgbaton._follow_roles();
    delete from pgbaton.queue_grant as g where g.role_name = role;
    if found then
        perform pgbaton._wake_queues(null);  -- idle workers must register again under the new grants
        perform pgbaton._audit('unrestrict_role', null, null, null, role);
        return true;
    end if;
    return false;
end;
$$;
