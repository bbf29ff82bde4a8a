-- For a lane at a limit of its tenant (empty: of its queue): the result of _worker_hold if the lane's workers are busy
-- or absent while other workers use that limit; otherwise null. No start is kept for such workers, so the lane also
-- misses the next one.
create or replace function pgbaton._worker_hold_at_limit(lane pgbaton.lane, tenant text, at timestamptz)
returns text
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_queue constant pgbaton.queue := (select q from pgbaton.queue as q where q.id = lane.queue_id);
    v_tenant constant text := tenant;
    v_running record;
    v_has_rival boolean := false;
    v_hold text;
begin
    for v_running in
        select s.worker_id, s.claimed_at, coalesce(w.takes_lane, l.job_type = lane.job_type) as takes_lane
        from pgbaton.held_span as s
        cross join lateral (select n.tenant, n.job_type from pgbaton.lane as n where n.id = s.lane_id offset 0) as l
        left join (
            select n.worker_id, n.subscribes and n.tags <@ lane.tags as takes_lane
            from pgbaton._live_workers(v_queue, lane.job_type, at) as n
        ) as w on w.worker_id = s.worker_id
        where s.queue_id = lane.queue_id and v_tenant in ('', l.tenant)
    loop
        if v_running.takes_lane then
            return null;
        end if;
        if not v_has_rival then
            v_has_rival := pgbaton._silent_since(v_running.worker_id, lane.queue_id, v_running.claimed_at, at) is null;
        end if;
    end loop;
    v_hold := pgbaton._worker_hold(lane, at);
    if v_hold not in ('busy workers', 'other jobs', 'other tags') then
        return null;
    elsif v_has_rival then
        return v_hold;
    end if;
    -- Short jobs under a rate are seldom running, but their workers wait for the next start.
    return (
        select v_hold from pgbaton.sleeper as s
        where s.id >= v_floor and s.expected_by > at and lane.queue_id = any (s.limited_ids) and exists (
            select from (
                select n.* from pgbaton.lane as n where n.queue_id = lane.queue_id and n.tenant = v_tenant
                union all
                select n.* from pgbaton.lane as n where n.queue_id = lane.queue_id and n.tenant <> '' and v_tenant = ''
            ) as l
            where pgbaton._lane_matches(l.queue_id, l.job_type, l.tags, s.job_types, s.types_by_queue, s.tags)
                and exists (select from pgbaton.claimable_span as c where c.lane_id = l.id offset 0)
        )
        limit 1
    );
end;
$$;
