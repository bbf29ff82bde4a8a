-- For calls of producers that reach the jobs of other producers: raises PB009 unless the caller may monitor the queue.
create or replace function pgbaton._require_monitor(queue_id integer)
returns void
language plpgsql stable
as $$
begin
    if not pgbaton._may_monitor(queue_id) then
        raise exception using
            errcode = 'PB009',
            message = format('role %s may not read the jobs of other producers', pgbaton._actor()),
            hint = 'Grant it pgbaton_monitor and, if it is queue-restricted, the action monitor with grant_queue().';
    end if;
end;
$$;
