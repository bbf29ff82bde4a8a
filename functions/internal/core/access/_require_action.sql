-- Raises PB009 unless the caller may perform the action on this queue.
create or replace function pgbaton._require_action(queue pgbaton.queue, action text)
returns void
language plpgsql stable
as $$
begin
    if queue.id <> all (pgbaton._allowed_queues(action)) then
        raise exception using
            errcode = 'PB009',
            message = format('role %s may not %s on queue "%s"', pgbaton._actor(), action, queue.name),
            hint = format(
                'Ask an unrestricted operator to call pgbaton.grant_queue(%L, %L, '
                '%L).', pgbaton._actor(), queue.name, action
            ) || coalesce((
                select format(' If the login role %s is queue-restricted, it needs the same grant.', r.rolname)
                from pg_roles as r
                where r.rolname = session_user and r.rolname <> pgbaton._actor() and not r.rolsuper
            ), '');
    end if;
end;
$$;
