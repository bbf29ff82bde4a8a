-- Records this minute's sample for queue_history, of each queue that the caller may monitor and that has none yet, and
-- returns how many it recorded. run_maintenance does the same for all queues. It does nothing in a read-only
-- transaction, on a logical subscriber or while another session is sampling. Reads what estimate_live_stats reads and,
-- since the last sample, up to 20,000 each of the new jobs, the failed attempts, and the history rows of each lane.
create or replace function pgbaton.sample_queues()
returns integer
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('monitor');
begin
    return pgbaton._sample_queues(v_allowed);
end;
$$;
