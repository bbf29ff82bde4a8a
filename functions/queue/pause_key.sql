-- Stops claims of the key's jobs until resume_key. Running jobs may finish, and new jobs are still accepted.
-- Returns false if it was paused already.
-- queue: one with the policy fifo, singleton or stately.
-- Raises PB001, PB003 (the queue's policy keeps no order), 22004 or 22023.
create or replace function pgbaton.pause_key(queue text, singleton_key text)
returns boolean
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_keyed_queue(queue, singleton_key);
    v_holder bigint;
begin
    insert into pgbaton.paused_key (queue_id, singleton_key, paused_at)
    values (v_queue.id, singleton_key, pgbaton._now())
    on conflict on constraint paused_key_pkey do nothing;
    if found then
        perform pgbaton._record_pause();
        -- A later holder, or one that is locked now, is parked by the claim that picks it.
        if pgbaton._is_read_committed() then
            v_holder := (pgbaton._key_holder(v_queue.id, singleton_key)).lo;
            update only pgbaton.span as s set ready = false, run_at = null
            where s.lo = (
                select h.lo from only pgbaton.span as h
                where h.lo = v_holder and coalesce(h.ready, false)
                for update skip locked
            );
        end if;
        perform pgbaton._audit('pause_key', queue, null, singleton_key, null);
        return true;
    end if;
    return false;
end;
$$;
