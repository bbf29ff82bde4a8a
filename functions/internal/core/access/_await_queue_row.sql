-- Locks the row of a queue for no key update, if it exists. Raises 40001 if it has changed since the snapshot.
-- Producers above READ COMMITTED hold the row for share, and new sharers of a row pass a waiting writer. So if the wait
-- outlasts the check for deadlocks, it takes the queue's row gate, at which later producers line up behind it.
create or replace function pgbaton._await_queue_row(queue text)
returns void
language plpgsql volatile
as $$
declare
    v_own_limit constant text := current_setting('lock_timeout');
    v_left interval := nullif(v_own_limit::interval, '0');
    v_wait interval;
    v_has_gate boolean;
begin
    perform from pgbaton.queue as q where q.name = _await_queue_row.queue for no key update skip locked;
    if found then
        return;
    end if;
    loop
        v_wait := least(current_setting('deadlock_timeout')::interval * 1.2, v_left);
        v_left := v_left - v_wait;
        v_has_gate := false;
        begin
            perform set_config('lock_timeout', ceil(1000 * extract(epoch from v_wait))::text, true);
            perform from pgbaton.queue as q where q.name = _await_queue_row.queue for no key update;
            perform set_config('lock_timeout', v_own_limit, true);
            return;
        exception when lock_not_available then
            if v_left = '0' then
                raise;  -- the caller's lock_timeout
            end if;
        end;
        begin
            perform pg_advisory_xact_lock(pgbaton._advisory_class('row gate'), hashtext(queue) & 255);
            v_has_gate := true;
            -- It must not wait behind the gate: a worker that shares the row may enqueue before it commits.
            perform from pgbaton.queue as q where q.name = _await_queue_row.queue for no key update nowait;
            return;
        exception when lock_not_available then
            if not v_has_gate then
                raise;
            end if;
        end;
    end loop;
end;
$$;
