-- _claimable_queues, without the queues that are being drained for a change of settings. For one queue under READ
-- COMMITTED a fast path halves the cost; only that path sets max_attempts.
create or replace function pgbaton._queues_to_claim(
    queues text[], out ids integer[], out plain_ids integer[], out limited_ids integer[], out lease interval,
    out max_attempts integer
)
language plpgsql volatile
as $$
declare
    v_queue pgbaton.queue;
begin
    if cardinality(queues) = 1 and pgbaton._is_read_committed() then
        select q.* into v_queue from pgbaton.queue as q where q.name = queues[1];
    end if;
    if v_queue.id is null then
        select * into ids, plain_ids, limited_ids, lease from pgbaton._claimable_queues(queues);
        select array_agg(u.id) into ids from unnest(ids) as u (id)
        where pgbaton._is_advisory_lock_free(pgbaton._advisory_class('queue drain'), u.id);
        return;
    end if;
    if v_queue.id <> all (pgbaton._allowed_queues('work')) then
        perform pgbaton._require_action(v_queue, 'work');
    end if;
    if not v_queue.is_paused and pgbaton._is_advisory_lock_free(pgbaton._advisory_class('queue drain'), v_queue.id) then
        ids := array[v_queue.id];
        plain_ids := case when v_queue.policy = 'standard' then ids end;
        if v_queue.is_limited then
            limited_ids := ids;
        elsif pgbaton._has_timed_pauses_or_tenant_limits() then
            limited_ids := pgbaton._paused_queues(ids);
        end if;
        lease := v_queue.lease;
        max_attempts := v_queue.max_attempts;
    end if;
end;
$$;
