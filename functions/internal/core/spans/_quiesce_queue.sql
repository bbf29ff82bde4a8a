-- Waits for a queue's open producers and keeps new ones out until the transaction ends, so that all its jobs are
-- visible. Locks the queue's row and, if with_jobs, all of its spans, and returns the queue. It never waits for a
-- worker while producers are locked out, because that worker may enqueue before it commits. Raises PB001, PB009 (the
-- caller may not operate it), 22004, or 40001 if the snapshot is not current.
create or replace function pgbaton._quiesce_queue(queue text, with_jobs boolean)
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
            perform pg_advisory_xact_lock(pgbaton._advisory_class('queue policy'), hashtext(queue) & 255);
            if not pgbaton._snapshot_is_current() then
                raise exception using
                    errcode = 'serialization_failure',
                    message = format(
                        'jobs may have been added to queue "%s" since the snapshot of this transaction', queue
                    ),
                    hint = 'Run the transaction again, with this call first, or use READ COMMITTED.';
            end if;
            v_queue := pgbaton._require_queue(queue);
            if with_jobs then
                perform pgbaton._lock_queue_spans(v_queue.id);
            end if;
            perform from pgbaton.queue as q where q.id = v_queue.id for no key update nowait;
            exit;
        exception when lock_not_available then
            if v_queue.id is null then
                raise;  -- the caller's lock_timeout
            end if;
        end;
        -- Stop new claims, or busy workers could hold some span forever. Then wait for the current lock holders, and
        -- release each lock again before the next try.
        perform pg_advisory_xact_lock(pgbaton._advisory_class('queue drain'), v_queue.id);
        begin
            perform from pgbaton.span as s where with_jobs and s.queue_id = v_queue.id order by s.lo for update;
            raise exception using errcode = 'PB000', message = 'releases the locks';
        exception when sqlstate 'PB000' then
            null;
        end;
        begin
            perform pgbaton._lock_queue_row(queue);
            raise exception using errcode = 'PB000', message = 'releases the lock';
        exception when sqlstate 'PB000' then
            null;
        end;
    end loop;
    return v_queue;
end;
$$;
