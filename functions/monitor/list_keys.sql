-- The keys of a queue (null for all) with their backlogs, holders and pauses, the largest backlog first. Paused keys
-- are ordered by queue and key. blocked_keys lists the blocked ones, with their errors.
-- which: all for the keys of FIFO queues that have live jobs; it reads all live jobs with keys. Or busiest for the
-- keys of one queue with the most waiting jobs, up to 100; it reads a sample of about 500 pages, so in a large backlog
-- it can miss a key with a small share. Or paused for the keys that were paused with pause_key, which only an operator
-- may ask for.
-- max_rows: the most keys to return; null for all.
-- after_key: the last key of the previous page of paused keys; requires queue.
-- Raises PB001, PB009 or 22023.
create or replace function pgbaton.list_keys(
    queue text default null, which text default 'all', max_rows integer default null, after_key text default null
)
returns setof pgbaton.listed_key
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_queue_ids constant integer[] := case which
        when 'paused' then pgbaton._operator_queues(queue, 'paused keys') else pgbaton._queue_filter(queue, 'monitor')
    end;
    v_max_rows constant integer := case which when 'busiest' then coalesce(max_rows, 100) else max_rows end;
begin
    if (which in ('all', 'paused') or which = 'busiest' and queue is not null) is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('which is %s', pgbaton._quoted(which)),
            hint = 'Pass all, paused or, with a queue, busiest.';
    elsif after_key is not null and (queue is null or which <> 'paused') then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = 'after_key requires queue, and is only for paused keys',
            hint = 'Keys are scoped to their queue. Pass the queue that after_key belongs to.';
    end if;
    perform pgbaton._check_max_rows(
        'max_rows', coalesce(max_rows, 1), case which when 'busiest' then 100 else 2147483647 end
    );
    return query
    with chosen (queue_id, singleton_key, depth, waiting) as (
        select
            s.queue_id, s.singleton_key, sum(s.hi - s.lo + 1)::bigint,
            coalesce(sum(s.hi - s.lo + 1) filter (where s.state = 'waiting'), 0)::bigint
        from only pgbaton.span as s
        where which = 'all' and s.singleton_key is not null and (v_queue_ids is null or s.queue_id = any (v_queue_ids))
            -- A dead letter that has released its key no longer counts for that key.
            and not (s.state = 'failed' and s.held_key is null)
        group by s.queue_id, s.singleton_key
        union all
        select v_queue_ids[1], b.singleton_key, null, b.jobs
        from pgbaton._busiest_keys(v_queue_ids[1], v_max_rows) as b
        where which = 'busiest'
        union all
        select q.id, k.singleton_key, null, null
        from pgbaton.queue as q
        cross join lateral (
            select n.singleton_key from pgbaton.paused_key as n
            where n.queue_id = q.id and n.singleton_key > coalesce(after_key, '')
            order by n.queue_id, n.singleton_key
            limit max_rows
        ) as k
        where which = 'paused' and (v_queue_ids is null or q.id = any (v_queue_ids))
    ), page as materialized (
        select q.name, c.*
        from chosen as c
        cross join lateral (select n.name, n.policy from pgbaton.queue as n where n.id = c.queue_id offset 0) as q
        where which <> 'all' or q.policy = 'fifo'
        order by coalesce(c.depth, c.waiting) desc, q.name, c.singleton_key
        limit v_max_rows
    )
    select
        p.name, p.singleton_key, p.depth, h.lo, h.state,
        coalesce((select n.retry_count from pgbaton.job_report as n where n.job_id = h.lo), 0),
        case when p.depth > 1 or p.waiting > 0 or h.state in ('failed', 'retry') then v_now - coalesce(
            pgbaton._attempt_ended_at(h.state, h.claimed_at, h.changed_at), h.claimed_at,
            (select j.created_at from pgbaton.job as j where j.id = h.lo)
        ) end,
        k.paused_at is not null, k.paused_at, p.waiting
    from page as p
    left join lateral (select n.* from pgbaton._key_holders(p.queue_id, p.singleton_key) as n offset 0) as h on true
    left join lateral (
        select n.paused_at from pgbaton.paused_key as n
        where n.queue_id = p.queue_id and n.singleton_key = p.singleton_key
        offset 0
    ) as k on true
    order by coalesce(p.depth, p.waiting) desc, p.name, p.singleton_key;
end;
$$;
