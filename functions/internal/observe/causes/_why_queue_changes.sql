-- Explains that claims skip a queue while another session changes it; otherwise null.
create or replace function pgbaton._why_queue_changes(queue pgbaton.queue)
returns text
language plpgsql volatile
as $$
declare
    v_pid constant integer := pgbaton._queue_changer(queue.id);
begin
    if v_pid is null then
        return null;
    end if;
    return format(
        'Claims skip queue "%s" while %s changes or drops it. ', queue.name, pgbaton._name_sessions(array[v_pid], '')
    ) || coalesce(
        'The change waits for ' || pgbaton._name_sessions(pg_blocking_pids(nullif(v_pid, 0)), ' and ')
        || format('. End the open transaction there, or cancel the change with pg_cancel_backend(%s).', v_pid),
        'They go on when its transaction ends.'
    );
end;
$$;
