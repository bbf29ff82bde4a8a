-- The spans of these queues (null: all) that have used an attempt, and wait for another or are running it. Reads the
-- leased spans and, of each queue, up to max_rows claimable spans and as many delayed ones in each state.
create or replace function pgbaton._retried_spans(queue_ids integer[], max_rows integer)
returns setof pgbaton.span
language plpgsql stable
as $$
begin
    return query
    select s.*
    from pgbaton.queue as q
    cross join lateral (
        select d.* from pgbaton._delayed_spans(q.id, '{retry,unknown_retry,waiting}', max_rows) as d
        union all
        (
            select c.*
            from pgbaton._queue_lane_heads(q.id, q.policy, max_rows) as l
            cross join unnest(l.lane_ids, l.heads) as h (lane_id, head)
            cross join lateral (
                select n.* from pgbaton.claimable_span as n
                where n.lane_id = h.lane_id and n.position >= h.head
                limit max_rows
            ) as c
            limit max_rows
        )
    ) as s
    where (queue_ids is null or q.id = any (queue_ids)) and s.attempt > 0
    union all
    select s.* from pgbaton.held_span as s where (queue_ids is null or s.queue_id = any (queue_ids)) and s.attempt > 1;
end;
$$;
