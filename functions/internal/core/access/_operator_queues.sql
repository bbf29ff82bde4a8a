-- As _queue_filter for the action operate, in a monitor's function that keeps one of its lists for operators.
-- Raises 42501, PB001 or PB009.
create or replace function pgbaton._operator_queues(queue text, list text)
returns integer[]
language plpgsql stable
as $$
begin
    if not has_function_privilege(pgbaton._actor(), 'pgbaton.get_blocked_keys(text)', 'execute') then
        raise exception using
            errcode = 'insufficient_privilege',
            message = format('permission denied for %s', list),
            hint = 'Use a role that is a member of pgbaton_operator.';
    end if;
    return pgbaton._queue_filter(queue, 'operate');
end;
$$;
