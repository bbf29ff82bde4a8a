-- The earliest time at which the first claimable job of one of a queue's lanes became claimable; null if there is no
-- such job. Reads one job for each of at most 1,000 lanes. Leaves out lanes under a timed pause.
create or replace function pgbaton._oldest_claimable_time(queue_id integer)
returns timestamptz
language plpgsql volatile
as $$
declare
    v_heads record;
begin
    select h.lane_ids, h.heads into v_heads
    from pgbaton.queue as q
    cross join lateral pgbaton._queue_lane_heads(q.id, q.policy, 1000) as h
    where q.id = _oldest_claimable_time.queue_id;
    return (
        select min(greatest(j.created_at, s.run_at, s.changed_at))
        from unnest(v_heads.lane_ids, v_heads.heads) as h (lane_id, position)
        cross join lateral (
            select n.lo, n.run_at, n.changed_at from pgbaton.claimable_span as n
            where n.lane_id = h.lane_id and n.position = h.position
            offset 0
        ) as s
        cross join lateral (
            select k.created_at from pgbaton.job as k where k.id = s.lo offset 0
        ) as j
        where not pgbaton._has_holds() or pgbaton._lane_paused_until(h.lane_id, pgbaton._now()) is null
    );
end;
$$;
