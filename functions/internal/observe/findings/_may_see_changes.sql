-- Whether findings may name the limits and changed settings of a queue to the caller.
create or replace function pgbaton._may_see_changes(queue text)
returns boolean
language plpgsql stable
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('operate');
begin
    return has_function_privilege(pgbaton._actor(), 'pgbaton.setting_changes(text, interval, integer)', 'execute')
        and (v_allowed is null or (select q.id from pgbaton.queue as q where q.name = queue) = any (v_allowed));
end;
$$;
