-- Applies set_fifo_mode.
create or replace function pgbaton._write_fifo_mode(queue pgbaton.queue, enabled boolean, force boolean)
returns void
language plpgsql volatile
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._quiesce_queue(
        queue.name, with_jobs => enabled <> (queue.policy = 'fifo')
    );
begin
    if enabled is null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'enabled is null',
            hint = 'Pass true or false.';
    elsif not enabled and v_queue.policy = 'standard' then
        perform pgbaton._declare_labels(v_queue.id, 'keys');
        return;
    elsif enabled = (v_queue.policy = 'fifo') then
        return;
    elsif enabled and v_queue.policy <> 'standard' then
        raise exception using
            errcode = 'PB003',
            message = format('queue "%s" has the policy %s', v_queue.name, v_queue.policy),
            hint = 'Only a standard queue can be put in order; make a new one with pgbaton.create_fifo_queue().';
    end if;
    if enabled then
        perform pgbaton._enable_key_order(v_queue);
        perform pgbaton._refuse_cyclic_order(v_queue);
    else
        perform pgbaton._disable_key_order(v_queue, force);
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
end;
$$;
