-- For map_rows: hides the queue's live rows from the workers of all calls, until spark_take_up is called for them.
-- Returns how many it hid. They keep their states and their places in their keys, and a running one goes on. Another
-- producer's job is left alone, unless you may monitor the queue.
-- Raises PB001, PB009, PB010 (too many lanes) or 22004.
create or replace function pgbaton.spark_set_aside(queue text)
returns bigint
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._lock_queue_shared(queue);
    v_readable constant int8multirange := pgbaton._readable_jobs(v_queue.id);
    v_lane_ids constant integer[] := array(
        select l.id from pgbaton.lane as l
        where l.queue_id = v_queue.id
            and exists (select from unnest(l.tags) as t (tag) where t.tag ~ '^map_rows:[0-9a-f]+$')
    );
begin
    return pgbaton._retag_rows(v_queue, array(
        select g.id from pgbaton.span as s
        cross join lateral generate_series(s.lo, s.hi) as g (id)
        where v_lane_ids <> '{}' and (s.lane_id in (select unnest(v_lane_ids))) is true and g.id <@ v_readable
    ), null);
end;
$$;
