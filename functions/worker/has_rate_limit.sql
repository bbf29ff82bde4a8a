-- Whether a queue limits how often jobs start, in total or for each key or tenant. A worker must then start each
-- claimed job at most once. Raises PB001, PB009 or 22004.
create or replace function pgbaton.has_rate_limit(queue text)
returns boolean
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
begin
    perform pgbaton._require_action(v_queue, 'work');
    return pgbaton._has_tenant_rate(v_queue.id) or exists (
        select from pgbaton.queue_limit as l where l.queue_id = v_queue.id and l.kind in ('rate', 'key_rate')
    );
end;
$$;
