-- The first step of drop_queue: _quiesce_queue and _delete_claim_state. Returns the queue. It lets producers in again
-- before it waits for a claim, because that transaction may enqueue before it commits. Raises the errors of
-- _quiesce_queue, or PB008 if there are live jobs and force is not true.
create or replace function pgbaton._prepare_drop(queue text, force boolean)
returns pgbaton.queue
language plpgsql volatile
as $$
declare
    v_queue pgbaton.queue;
begin
    perform pgbaton._begin_queue_change(queue);
    loop
        v_queue := null;
        begin
            v_queue := pgbaton._quiesce_queue(queue, with_jobs => force);
            if force is not true then
                perform pgbaton._require_no_live_jobs(
                    v_queue, 'Drain it, or pass force => true to drop its jobs as well.'
                );
            end if;
            perform pgbaton._delete_claim_state(v_queue, '20ms');
            exit;
        exception when lock_not_available then
            if v_queue.id is null then
                raise;  -- the caller's lock_timeout
            end if;
        end;
        -- As in _quiesce_queue: stop new claims, wait for the open ones, and release the locks again.
        perform pg_advisory_xact_lock(pgbaton._advisory_class('queue drain'), v_queue.id);
        begin
            perform pgbaton._delete_claim_state(v_queue, current_setting('lock_timeout'));
            raise exception using errcode = 'PB000', message = 'restores the rows';
        exception when sqlstate 'PB000' then
            null;
        end;
    end loop;
    return v_queue;
end;
$$;
