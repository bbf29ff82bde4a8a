-- The rows of live_stats without ready_wait. Each count is capped at most, which bounds the rows read for each queue.
-- backlogged_ids: queues known to reach the cap of waiting jobs. These are not counted, because nearly every waiting
-- job is on a different page.
create or replace function pgbaton._live_stats_up_to(queue_ids integer[], most integer, backlogged_ids integer[])
returns setof pgbaton.live_stat
language plpgsql stable
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_may_pause constant boolean := pgbaton._has_timed_pauses_or_tenant_limits();
    v_running constant jsonb := pgbaton._running_by_queue();
begin
    return query
    select
        q.name, q.policy, q.is_paused,
        least(r.pending, most)::bigint, least(t.scheduled, most)::bigint,
        (case when q.id = any (backlogged_ids) then most else least(w.jobs, most) end)::bigint,
        coalesce((v_running -> q.id::text)::bigint, 0),
        least(r.retrying + t.retrying, most)::bigint, least(r.recovered + t.recovered, most)::bigint,
        f.jobs, v_now - n.created_at,
        least(f.keys + t.keys, most), v_now - least(f.since, t.since), greatest(f.retries, t.retries, 0),
        null::interval
    from pgbaton.queue as q
    cross join lateral pgbaton._queue_lane_heads(q.id, q.policy, most) as l
    cross join lateral (
        select
            coalesce(sum(s.jobs) filter (where s.state = 'pending'), 0) as pending,
            coalesce(sum(s.jobs) filter (where s.state = 'retry'), 0) as retrying,
            coalesce(sum(s.jobs) filter (where s.state = 'unknown_retry'), 0) as recovered
        from (
            select c.state, c.jobs
            from unnest(l.lane_ids, l.heads) as h (lane_id, head)
            cross join lateral (
                select s.state, s.hi - s.lo + 1 as jobs from pgbaton.claimable_span as s
                where s.lane_id = h.lane_id and s.position >= h.head
                limit most  -- unordered: through this view, the planner would sort the whole lane
            ) as c
            limit most
        ) as s
    ) as r
    cross join lateral (
        select coalesce(sum(s.jobs), 0) as jobs
        from (
            select s.hi - s.lo + 1 as jobs from only pgbaton.span as s
            where s.queue_id = q.id and s.state = 'waiting'
            limit case when q.id = any (backlogged_ids) then 0 else most end
        ) as s
    ) as w
    cross join lateral (
        select
            count(*) as jobs, count(s.held_key) as keys,
            min(s.changed_at) filter (where s.held_key is not null) as since,
            max(s.attempt - 1) filter (where s.held_key is not null) as retries
        from (
            select s.held_key, s.changed_at, s.attempt from only pgbaton.span as s
            where s.queue_id = q.id and s.state = 'failed' and not s.ready and s.run_at is null
            order by s.run_at, s.queue_id, s.changed_at, s.lo
            limit most
        ) as s
    ) as f
    cross join lateral (
        select
            coalesce(sum(s.jobs) filter (where s.state = 'pending'), 0) as scheduled,
            coalesce(sum(s.jobs) filter (where s.state = 'retry'), 0) as retrying,
            coalesce(sum(s.jobs) filter (where s.state = 'unknown_retry'), 0) as recovered,
            count(*) filter (where s.state = 'retry' and s.held_key is not null) as keys,
            min(s.changed_at) filter (where s.state = 'retry' and s.held_key is not null) as since,
            max(s.attempt) filter (where s.state = 'retry' and s.held_key is not null) as retries
        from (
            select d.state, d.hi - d.lo + 1 as jobs, d.changed_at, d.attempt, d.held_key
            from pgbaton._delayed_spans(q.id, '{pending,retry,unknown_retry}', most) as d
        ) as s
    ) as t
    left join lateral (
        select k.created_at
        from (select u.* from unnest(l.lane_ids, l.heads) as u (lane_id, head) order by u.head offset 0) as h
        cross join lateral (
            select s.lo from pgbaton.claimable_span as s
            where s.lane_id = h.lane_id and s.position = h.head
                and (not v_may_pause or pgbaton._lane_paused_until(h.lane_id, v_now) is null)
            offset 0
        ) as s
        cross join lateral (
            select j.created_at from pgbaton.job as j where j.id = s.lo offset 0
        ) as k
        order by h.head
        limit 1
    ) as n on true
    where _live_stats_up_to.queue_ids is null or q.id = any (_live_stats_up_to.queue_ids)
    order by q.name;
end;
$$;
