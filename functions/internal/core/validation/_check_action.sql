-- Raises 22023 unless action is enqueue, work, operate or monitor.
create or replace function pgbaton._check_action(action text)
returns void
language plpgsql immutable parallel safe
as $$
begin
    if action is null or action not in ('enqueue', 'work', 'operate', 'monitor') then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('action %s is unknown', coalesce(pgbaton._quoted(action), 'null')),
            hint = 'Use enqueue, work, operate or monitor.';
    end if;
end;
$$;
