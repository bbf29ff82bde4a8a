-- All queues with their settings, ordered by name. A queue-restricted role sees those that it may operate.
create or replace function pgbaton.list_queues()
returns setof pgbaton.queue_info
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('operate');
begin
    return query
    select
        q.name, q.policy, q.on_exhausted, q.max_attempts, q.retry_delay, q.retry_backoff, q.retry_delay_max,
        q.backoff_schedule, q.lease, q.retention, q.dead_letter_retention, q.max_lanes, q.description, q.is_paused,
        q.created_at, pgbaton._queue_setting(q.id, 'longest_wait')::interval,
        pgbaton._queue_setting(q.id, 'max_lost_leases')::integer, pgbaton._are_labels(q, 'keys'),
        pgbaton._are_labels(q, 'tenants')
    from pgbaton.queue as q
    where v_allowed is null or q.id = any (v_allowed)
    order by q.name;
end;
$$;
