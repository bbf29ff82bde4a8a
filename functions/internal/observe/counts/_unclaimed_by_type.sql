-- The jobs of a queue that are live and not running, by type: its backlog, the part that already waited at the earlier
-- time, the last enqueues, and the scheduled jobs. Reads up to max_rows spans in each state; is_cut says that there
-- were more.
create or replace function pgbaton._unclaimed_by_type(queue pgbaton.queue, earlier timestamptz, max_rows integer)
returns table (
    job_type text, backlog bigint, earlier_backlog bigint, last_enqueued_at timestamptz,
    earlier_last_enqueued_at timestamptz, scheduled bigint, is_cut boolean
)
language plpgsql volatile
as $$
declare
    v_lanes constant pgbaton.lanes := pgbaton._queue_lane_heads(queue.id, queue.policy, 1000);
    v_per_lane constant integer := greatest(10, 2 * max_rows / greatest(cardinality(v_lanes.lane_ids), 2));
begin
    return query
    with spans as materialized (
        select n.*, count(*) over (partition by n.part) >= n.most as is_cut
        from (
            select h.lane_id::text as part, v_per_lane as most, s.*
            from unnest(v_lanes.lane_ids, v_lanes.heads) as h (lane_id, head)
            cross join lateral (
                select o.* from pgbaton.claimable_span as o where o.lane_id = h.lane_id and o.position >= h.head
                limit v_per_lane
            ) as s
            union all
            select s.state::text, max_rows, s.*
            from pgbaton._delayed_spans((queue).id, '{pending,retry,unknown_retry}', max_rows) as s
            union all
            (select 'waiting', max_rows, s.* from only pgbaton.span as s
            where s.queue_id = (queue).id and s.state = 'waiting'
            limit max_rows)
            union all
            -- Only their last enqueue matters, so the latest ones suffice.
            (select 'failed', max_rows + 1, s.* from only pgbaton.span as s
            where s.queue_id = (queue).id and s.state = 'failed' and not s.ready and s.run_at is null
            order by s.run_at desc, s.queue_id desc, s.changed_at desc
            limit max_rows)
        ) as n
    )
    select
        l.job_type, sum(s.hi - s.lo + 1) filter (where s.part not in ('pending', 'failed'))::bigint,
        sum(s.hi - s.lo + 1) filter (
            where s.part <> 'pending' and greatest(j.created_at, case when s.attempt = 0 then s.run_at end) <= earlier
                and (s.part <> 'failed' or s.claimed_at > earlier)
        )::bigint,
        max(j.created_at), max(j.created_at) filter (where j.created_at <= earlier),
        sum(s.hi - s.lo + 1) filter (where s.part = 'pending')::bigint,
        bool_or(s.is_cut) or coalesce(cardinality(v_lanes.lane_ids), 0) >= 1000
    from spans as s
    cross join lateral (select o.job_type from pgbaton.lane as o where o.id = s.lane_id offset 0) as l
    cross join lateral (select o.created_at from pgbaton.job as o where o.id = s.hi offset 0) as j
    group by l.job_type;
end;
$$;
