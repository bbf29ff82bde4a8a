-- Notifies the idle workers that wait for a queue of this name, and no others, since a transaction that notifies cannot
-- be prepared. Call it after the queue is inserted.
create or replace function pgbaton._wake_for_new_queue(queue text)
returns void
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._floor_for_waking();
    v_sleepers pgbaton.sleeper[];
begin
    lock table pgbaton.span in row exclusive mode;  -- for _is_seen_by_all, as in _wake_queues
    select array_agg(s) into v_sleepers
    from pgbaton.sleeper as s
    where s.id >= v_floor and pgbaton._awaited_queue_id(queue) = any (s.queue_ids);
    if v_sleepers is not null then
        perform pgbaton._notify_sleepers(v_sleepers, null, null, true);
    end if;
end;
$$;
