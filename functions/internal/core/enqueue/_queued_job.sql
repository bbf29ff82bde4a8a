-- The job that prevents another job of this key from being enqueued under the policies short, stately and exclusive;
-- null if there is none. Under these policies it locks the key until the transaction ends.
create or replace function pgbaton._queued_job(queue pgbaton.queue, singleton_key text)
returns bigint
language plpgsql volatile
as $$
begin
    if queue.policy not in ('short', 'stately', 'exclusive') then
        return null;
    end if;
    -- The lock serializes the producers of the key, and the next statement sees what the previous one committed.
    perform pgbaton._lock_keys(queue.id, array[coalesce(singleton_key, '')]);
    return (select s.lo from pgbaton._queued_span(queue, singleton_key) as s);
end;
$$;
