-- The queues on which the caller may enqueue, work, operate or monitor, ordered by name. This is every queue, unless
-- grant_queue has restricted one of the caller's roles, or any queue-restricted role exists and the caller is not a
-- member of the role that the action needs.
-- action: enqueue, work, operate or monitor.
-- Raises 22023 for an unknown action.
create or replace function pgbaton.granted_queues(action text default 'monitor')
returns setof text
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
declare
    v_allowed integer[];
begin
    perform pgbaton._check_action(action);
    v_allowed := pgbaton._allowed_queues(action);
    return query
    select q.name from pgbaton.queue as q
    where v_allowed is null or q.id = any (v_allowed)
    order by q.name;
end;
$$;
