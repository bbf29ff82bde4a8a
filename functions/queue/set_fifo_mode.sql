-- Turns strict order per key on or off. On: the jobs of each key are ordered by their enqueue, and the first holds the
-- key. Running jobs finish concurrently, but are ordered if they run again; jobs without a key stay unordered. Off: all
-- waiting jobs become claimable, which needs force if there are any. Waits for open producers, and reads all live jobs.
-- Off also declares that keys are only labels, even if order was never on. Without that, a standard queue refuses keys.
-- Returns whether anything changed.
-- enabled: on or off.
-- force: turns it off even if jobs wait for another one of their key.
-- Raises PB001, PB003 (the policy is neither standard nor fifo; off, with a rate per key), PB006 (on, if a job would
-- queue behind one that depends on it), PB008 (off, with waiting jobs, without force), 22004, or 40001 under
-- REPEATABLE READ or SERIALIZABLE.
create or replace function pgbaton.set_fifo_mode(queue text, enabled boolean, force boolean default false)
returns boolean
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
begin
    return pgbaton._change_queue('set_fifo_mode', queue, jsonb_build_object('enabled', enabled, 'force', force));
end;
$$;
