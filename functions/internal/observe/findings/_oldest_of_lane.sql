-- The oldest of a lane's first 20 claimable jobs, and since when it has been due. No row unless the first is of a key
-- and has itself been claimable since before the given time.
-- A job joins the end of its lane when its key passes to it. So while workers are behind, every job of a busy key waits
-- for them anew, and the key falls much further behind than the first job of the lane shows.
create or replace function pgbaton._oldest_of_lane(lane_id integer, before timestamptz)
returns table (job_id bigint, since timestamptz)
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
begin
    return query
    with jobs as materialized (
        select s.lo, s.queue_id, s.held_key, s.position, greatest(j.created_at, s.run_at, s.changed_at) as since
        from pgbaton._tenant_lane_head(lane_id, v_event_floor) as h
        cross join lateral (
            select n.* from pgbaton.claimable_span as n
            where n.lane_id = _oldest_of_lane.lane_id and n.position >= h.head
            order by n.position
            limit 20
        ) as s
        cross join lateral (select n.created_at from pgbaton.job as n where n.id = s.lo offset 0) as j
    )
    select o.lo, o.since
    from (select n.* from jobs as n order by n.position limit 1) as f
    cross join (select n.* from jobs as n order by n.since, n.position limit 1) as o
    where f.held_key is not null and pgbaton._ready_since(f.lo, f.queue_id, f.held_key, f.since) < before;
end;
$$;
