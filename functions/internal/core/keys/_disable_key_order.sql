-- Turns FIFO order off for a queue: clears its batons, pauses and key events, and makes its waiting jobs claimable.
-- Raises PB008 if there are waiting jobs and force is false.
create or replace function pgbaton._disable_key_order(queue pgbaton.queue, force boolean)
returns void
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_waiting bigint;
    v_spans pgbaton.span[];
begin
    perform pgbaton._lock_queue_spans(queue.id);
    select coalesce(sum(s.hi - s.lo + 1), 0) into v_waiting
    from only pgbaton.span as s where s.queue_id = queue.id and s.state = 'waiting';
    if v_waiting > 0 and not force then
        raise exception using
            errcode = 'PB008',
            message = format('%s jobs of queue "%s" are waiting behind another job of their '
                'key', v_waiting, queue.name),
            hint = 'Let them run first, or pass force => true to let them run concurrently.';
    end if;
    delete from pgbaton.paused_key as k where k.queue_id = queue.id;
    perform pgbaton._delete_key_events(queue.id);
    -- In a standard queue, each job with a key has its own span.
    with removed as (
        delete from only pgbaton.span as s
        where s.queue_id = queue.id and s.state = 'waiting' and s.hi > s.lo
        returning s.*
    )
    select array_agg(pgbaton._span_part(r::pgbaton.span, g.id, g.id)) into v_spans
    from removed as r
    cross join lateral generate_series(r.lo, r.hi) as g (id);
    perform pgbaton._insert_spans(v_spans);
    with positions as (
        select w.lo, nextval('pgbaton.position_seq') as position
        from (
            select s.lo from only pgbaton.span as s
            where s.queue_id = queue.id and s.singleton_key is not null
            order by s.key_position
            offset 0
        ) as w
    )
    update only pgbaton.span as s
    set held_key = null, key_position = null, slot = null,
        lease_token = case when s.state <> 'waiting' then s.lease_token end,
        state = case
            when s.state <> 'waiting' then s.state
            when s.claimed_at is null then 'pending'
            else 'retry'
        end,
        ready = s.state in ('waiting', 'pending', 'retry', 'unknown_retry') and coalesce(s.run_at <= v_now, true),
        position = case when s.state = 'waiting' then t.position else s.position end
    from positions as t
    where s.lo = t.lo;
    with removed as (
        delete from only pgbaton.span as s where s.queue_id = queue.id and s.ready returning s.*
    )
    insert into pgbaton.ready_span select r.* from removed as r;
    perform pgbaton._wake_all_lanes(queue.id);
end;
$$;
