-- Resumes a key after pause_key. Returns false if it was not paused.
-- Raises PB001, PB003 (the queue's policy keeps no order), 22004 or 22023.
create or replace function pgbaton.resume_key(queue text, singleton_key text)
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
    v_lane_id integer;
begin
    delete from pgbaton.paused_key as k
    where k.queue_id = v_queue.id and k.singleton_key = resume_key.singleton_key;
    if found then
        update only pgbaton.span as s
        set ready = true, position = nextval('pgbaton.position_seq')
        where s.lo = (pgbaton._key_holder(v_queue.id, resume_key.singleton_key)).lo
            and s.held_key = resume_key.singleton_key
            and s.state in ('pending', 'retry', 'unknown_retry') and coalesce(s.run_at <= pgbaton._now(), true)
        returning s.lane_id into v_lane_id;
        if found then
            perform pgbaton._add_turns(array[v_lane_id]), pgbaton._wake_lanes(array[v_lane_id]);
        else
            -- Until this commits, a claim may still park the key's next holder (_park_paused_jobs). Both leave an
            -- event, so the key is checked again whichever commits last.
            perform pgbaton._add_key_events(array[v_queue.id], array[singleton_key]);
        end if;
        perform pgbaton._audit('resume_key', queue, null, singleton_key, null);
        return true;
    elsif not pgbaton._is_read_committed() then
        perform pgbaton._require_pauses_seen(array[v_queue.id], array[singleton_key]);
    end if;
    return false;
end;
$$;
