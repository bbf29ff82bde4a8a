-- Turns FIFO order on for a queue: orders the jobs of each key by enqueue time, running jobs first, and gives the baton
-- to the first. The caller keeps producers out.
create or replace function pgbaton._enable_key_order(queue pgbaton.queue)
returns void
language plpgsql volatile
as $$
declare
    v_times timestamptz[];
    v_days date[];
begin
    perform pgbaton._lock_queue_spans(queue.id);
    -- Move all spans, including those without a key: claims of a FIFO queue read only span.
    with claimable as (
        delete from pgbaton.ready_span as s where s.queue_id = queue.id returning s.*
    ), leased as (
        delete from pgbaton.leased_span as s where s.queue_id = queue.id returning s.*
    )
    insert into pgbaton.span select c.* from claimable as c union all select l.* from leased as l;
    select array_agg(distinct j.waits_since), array_agg(distinct pgbaton._day(j.waits_since)) into v_times, v_days
    from only pgbaton.span as w
    cross join lateral (select n.waits_since from pgbaton.job as n where n.id = w.lo offset 0) as j
    where w.queue_id = queue.id and w.singleton_key is not null and j.waits_since is not null;
    -- Jobs of one call have the same time, so their ids decide. A replacement sorts by the id of the job it replaced.
    with originals as materialized (
        select pgbaton._replacement_of(h.lo) as job_id, h.lo as id
        from pgbaton.job_history as h
        cross join lateral (
            select n.created_at, n.waits_since from pgbaton.job as n where n.id = h.lo offset 0
        ) as o
        where v_times is not null and h.day = any (v_days) and h.queue_id = queue.id and h.resolution = 'replaced'
            and o.waits_since is null and (o.created_at in (select unnest(v_times))) is true
    ), ranked as (
        select
            s.lo, s.key_order, s.singleton_key, s.is_passed_over,
            row_number() over (partition by s.singleton_key order by s.is_passed_over, s.key_order) as rank_in_key
        from (
            -- A failed job holds its key only if on_exhausted is block.
            select
                i.*, i.state = 'failed' and queue.on_exhausted = 'continue' as is_passed_over,
                nextval('pgbaton.position_seq') as key_order
            from (
                select w.lo, w.singleton_key, w.state
                from only pgbaton.span as w
                cross join lateral (
                    select n.waits_since, n.created_at from pgbaton.job as n where n.id = w.lo offset 0
                ) as j
                left join (select n.job_id, min(n.id) as id from originals as n group by 1) as o on o.job_id = w.lo
                where w.queue_id = queue.id and w.singleton_key is not null
                -- Running jobs first, then in enqueue order.
                order by
                    w.state not in ('active', 'cancelling'), coalesce(j.waits_since, j.created_at), coalesce(o.id, w.lo)
                offset 0
            ) as i
            offset 0
        ) as s
    )
    update only pgbaton.span as s
    set key_position = r.key_order,
        held_key = r.held_key,
        slot = pgbaton._slot(null, s.state, s.claimed_at, s.attempt, r.held_key, s.lo),
        ready = s.ready and r.rank_in_key = 1,
        lease_token = case when r.rank_in_key = 1 or s.state in ('active', 'cancelling') then s.lease_token end,
        state = case
            when r.rank_in_key > 1 and s.state in ('pending', 'retry', 'unknown_retry') then 'waiting' else s.state
        end
    from (
        select k.*, case when k.rank_in_key = 1 and not k.is_passed_over then k.singleton_key end as held_key
        from ranked as k
    ) as r
    where s.lo = r.lo;
    perform pgbaton._restore_key_locks(array_agg(k.queue_id), array_agg(k.singleton_key))
    from (
        select distinct s.queue_id, s.singleton_key from only pgbaton.span as s
        where s.queue_id = queue.id and s.singleton_key is not null
    ) as k;
end;
$$;
