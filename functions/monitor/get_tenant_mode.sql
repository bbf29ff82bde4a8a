-- One row that says whether a queue has tenants, until when a worker has paused the whole queue, and which limits apply
-- to tenants without their own. Producers and workers may call it too.
-- paused_until: the end of a pause that a handler has put on the whole queue.
-- ignores_tenants: set_tenant_mode was never called, so a tag "tenant:NAME" would have no effect, and is refused.
-- May be null: paused_until, max_running, rate_count, rate_interval.
-- Raises PB001, PB009 (the caller may not enqueue into, work on or monitor the queue) or 22004.
create or replace function pgbaton.get_tenant_mode(queue text)
returns table (
    has_tenants boolean, paused_until timestamptz, max_running integer, rate_count integer, rate_interval interval,
    ignores_tenants boolean
)
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
begin
    if v_queue.id <> all (pgbaton._allowed_queues('enqueue')) and v_queue.id <> all (pgbaton._allowed_queues('work'))
    then
        perform pgbaton._require_action(v_queue, 'monitor');
    end if;
    has_tenants := v_queue.has_tenants;
    select p.ends_at into paused_until from pgbaton._paused_until(v_queue.id, '', v_now) as p;
    select l.max_running, l.rate_count, l.rate_interval into max_running, rate_count, rate_interval
    from pgbaton._tenant_limit(v_queue.id, '') as l;
    ignores_tenants := not has_tenants and not pgbaton._are_labels(v_queue, 'tenants');
    return next;
end;
$$;
