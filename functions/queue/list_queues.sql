-- All queues with their settings, limits and modes, ordered by name. A queue-restricted role sees those that it may
-- operate.
-- only_limited: only the queues that have a limit from set_queue_limits.
create or replace function pgbaton.list_queues(only_limited boolean default false)
returns setof pgbaton.queue_info
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('operate');
begin
    return query
    select i.*
    from pgbaton.queue as q
    cross join lateral pgbaton._queue_info(q, true) as i
    where (v_allowed is null or q.id = any (v_allowed)) and (only_limited is not true or q.is_limited)
        and (only_limited is not true or num_nonnulls(i.max_running, i.key_limit, i.rate_count, i.key_rate_count) > 0)
    order by q.name;
end;
$$;
