-- Turns strict order per key on or off. On: the jobs of each key are ordered by their enqueue, and the first holds the
-- key. Running jobs finish concurrently, but are ordered if they run again; jobs without a key stay unordered. Off: all
-- waiting jobs become claimable, which needs force if there are any. Waits for open producers, and reads all live jobs.
-- Off also declares that keys are only labels, even if order was never on. Without that, a standard queue refuses keys.
-- enabled: on or off.
-- force: turns it off even if jobs wait for another one of their key.
-- Raises PB001, PB003 (the policy is neither standard nor fifo; off, with a rate per key), PB006 (on, if a job would
-- queue behind one that depends on it), PB008 (off, with waiting jobs, without force), 22004, or 40001 under
-- REPEATABLE READ or SERIALIZABLE.
create or replace function pgbaton.set_fifo_mode(queue text, enabled boolean, force boolean default false)
returns void
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._quiesce_queue(
        queue, with_jobs => enabled <> ((pgbaton._begin_queue_change(queue)).policy = 'fifo')
    );
begin
    if enabled is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'enabled is null',
            hint = 'Pass true or false.';
    elsif not enabled and v_queue.policy = 'standard' then
        if pgbaton._declare_labels(v_queue.id, 'keys') then
            perform pgbaton._audit_change('set_fifo_mode', queue, 'false', 'keys from refused to labels');
        end if;
        return;
    elsif enabled = (v_queue.policy = 'fifo') then
        return;
    elsif enabled and v_queue.policy <> 'standard' then
        raise exception using
            errcode = 'PB003',
            message = format('queue "%s" has the policy %s', queue, v_queue.policy),
            hint = 'Only a standard queue can be put in order; make a new one with pgbaton.create_fifo_queue().';
    end if;
    if enabled then
        perform pgbaton._enable_key_order(v_queue);
        perform pgbaton._refuse_cyclic_order(v_queue);
    else
        perform pgbaton._disable_key_order(v_queue, coalesce(force, false));
        perform pgbaton._declare_labels(v_queue.id, 'keys');
        if v_queue.is_limited then
            perform pgbaton._drop_key_limit(v_queue);  -- locks the queue's row, so it must follow the spans
        end if;
    end if;
    -- Touch the delayed spans without a key, which are otherwise unchanged. A call with an older snapshot then raises
    -- 40001 instead of making them due under the previous policy.
    update only pgbaton.span as s set ready = false
    where s.queue_id = v_queue.id and s.singleton_key is null and not s.ready
        and s.state in ('pending', 'retry', 'unknown_retry');
    update pgbaton.queue as q
    set policy = case when enabled then 'fifo'::pgbaton.queue_policy else 'standard' end,
        is_reordered = enabled and exists (
            select from only pgbaton.span as s
            where s.queue_id = q.id and s.singleton_key is not null and s.held_key is null and s.state <> 'waiting'
        )
    where q.id = v_queue.id;
    perform pgbaton._reopen_lanes(array(
        select l.id from pgbaton.lane as l
        where l.queue_id = v_queue.id and l.tenant > ''
            and exists (select from pgbaton.claimable_span as s where s.lane_id = l.id offset 0)
    ));
    perform pgbaton._audit_change('set_fifo_mode', queue, enabled::text, pgbaton._change(
        'policy', v_queue.policy::text, case when enabled then 'fifo' else 'standard' end
    ));
end;
$$;
