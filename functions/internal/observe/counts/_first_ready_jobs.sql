-- The first claimable job of each lane of a queue, and since when it has been due, which includes time behind its key.
-- Reads one job for each of at most 1,000 lanes. Leaves out lanes under a timed pause.
create or replace function pgbaton._first_ready_jobs(queue pgbaton.queue)
returns table (lane_id integer, since timestamptz, job_id bigint, held_key text)
language plpgsql volatile
as $$
declare
    v_heads constant pgbaton.lanes := pgbaton._queue_lane_heads(queue.id, queue.policy, 1000);
    v_now constant timestamptz := pgbaton._now();
begin
    return query
    select h.lane_id, greatest(j.created_at, s.run_at, s.changed_at), s.lo, s.held_key
    from unnest(v_heads.lane_ids, v_heads.heads) as h (lane_id, position)
    cross join lateral (
        select n.lo, n.run_at, n.changed_at, n.held_key from pgbaton.claimable_span as n
        where n.lane_id = h.lane_id and n.position = h.position
        offset 0
    ) as s
    cross join lateral (
        select k.created_at from pgbaton.job as k where k.id = s.lo offset 0
    ) as j
    where not exists (select from pgbaton.timed_pause as p where p.queue_id = (queue).id and p.ends_at > v_now)
        or pgbaton._lane_paused_until(h.lane_id, v_now) is null;
end;
$$;
