-- live_stats at a bounded cost. Counts below 10,000 are those of live_stats(most => 10000); larger ones are estimated
-- from a sample of about 500 pages, and are at least 10,000. Reads up to 10,000 rows for each count.
-- The other parameters are as in live_stats.
-- Raises PB001 or PB009.
create or replace function pgbaton.estimate_live_stats(queue text default null, with_wait boolean default false)
returns setof pgbaton.live_stat
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_stat pgbaton.live_stat;
begin
    for v_stat in select l.* from pgbaton._estimate_live_stats(pgbaton._queue_filter(queue, 'monitor'), 10000) as l loop
        return next case when with_wait then pgbaton._with_ready_wait(v_stat) else v_stat end;
    end loop;
end;
$$;
