-- The time since a worker's last heartbeat, or null if it is not registered. Workers use it to stop when the process
-- that started them is gone.
-- Raises PB009, 22004 or 22023.
create or replace function pgbaton.worker_last_seen(worker_id text)
returns interval
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._authorize_worker(worker_id);
begin
    return (
        select pgbaton._now() - w.heartbeat_at from pgbaton.worker as w
        where w.worker_id = worker_last_seen.worker_id and w.queue_ids = coalesce(v_allowed, '{}')
    );
end;
$$;
