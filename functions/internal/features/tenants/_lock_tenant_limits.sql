-- Prepares to lift pauses or limits of a queue's tenants: waits for the claims that act on them, and keeps others from
-- doing so. Raises 40001 if the snapshot is out of date, so call it before the first write.
create or replace function pgbaton._lock_tenant_limits(queue pgbaton.queue)
returns void
language plpgsql volatile
as $$
begin
    perform pg_advisory_xact_lock(pgbaton._advisory_class('queue limits'), queue.id);
    if not pgbaton._snapshot_is_current() then
        raise exception using
            errcode = 'serialization_failure',
            message = format('tenants of queue "%s" may have changed since the snapshot', queue.name),
            hint = 'Run the transaction again, with this call first, or use READ COMMITTED.';
    end if;
end;
$$;
