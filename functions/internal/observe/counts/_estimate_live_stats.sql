-- The rows of _live_stats_up_to (queue_ids null: all). Counts that reach cap are estimated from _sampled_spans.
create or replace function pgbaton._estimate_live_stats(queue_ids integer[], cap integer)
returns setof pgbaton.live_stat
language plpgsql stable
as $$
declare
    v_now constant timestamptz := pgbaton._now();
begin
    return query
    with estimated as materialized (
        select
            s.queue_id,
            sum(s.jobs) filter (where s.state = 'pending' and (s.run_at > v_now) is not true) as pending,
            sum(s.jobs) filter (where s.state = 'pending' and s.run_at > v_now) as scheduled,
            sum(s.jobs) filter (where s.state = 'waiting') as waiting,
            count(*) filter (where s.state = 'waiting') as waiting_spans,
            sum(s.jobs) filter (where s.state = 'retry') as retrying,
            sum(s.jobs) filter (where s.state = 'unknown_retry') as recovered,
            sum(s.jobs) filter (where s.state = 'failed') as dlq,
            sum(s.jobs) filter (where s.state in ('failed', 'retry') and s.held_key is not null) as blocked_keys
        from pgbaton._sampled_spans() as s
        group by s.queue_id
    )
    select
        l.queue, l.policy, l.is_paused,
        greatest(l.pending, case when l.pending = cap then e.pending::bigint end),
        greatest(l.scheduled, case when l.scheduled = cap then e.scheduled::bigint end),
        greatest(l.waiting, case when l.waiting = cap then e.waiting::bigint end),
        l.processing,
        greatest(l.retrying, case when l.retrying = cap then e.retrying::bigint end),
        greatest(l.recovered, case when l.recovered = cap then e.recovered::bigint end),
        greatest(l.dlq, case when l.dlq = cap then e.dlq::bigint end),
        l.oldest_ready_age,
        greatest(l.blocked_keys, case when l.blocked_keys = cap then e.blocked_keys::bigint end),
        l.longest_block, l.max_retry_count, l.ready_wait
    from pgbaton._live_stats_up_to(
        queue_ids, cap,
        -- Queues whose estimate is far above the cap, from a sample that is large enough to trust.
        array(select n.queue_id from estimated as n where n.waiting >= 4 * cap and n.waiting_spans >= 2000)
    ) as l
    inner join pgbaton.queue as q on q.name = l.queue
    left join estimated as e on e.queue_id = q.id
    order by l.queue;
end;
$$;
