-- Locks all claimable jobs of those lanes that match a sleeper's filter, for _lease_spans (plain_ids) and
-- _lease_in_place (keyed_ids). Since it takes all, it need compare neither priorities nor turns. Call it under READ
-- COMMITTED. The caller must apply the limits, and the pauses of tenants.
-- jobs: how many it locked. Null if only the general claim can decide: there are batch_size or 64 jobs or more, or it
-- finds a timed pause of a queue, a job behind the watermark, a span of several jobs or an isolated job.
-- queue_ids: the queue of each job. limited_ids: the same, for queues with limits. lease: that of the only job.
-- skipped_lane_ids: the lane of each job that another transaction has locked.
-- has_repeated_key: as from _pick_from_lanes. tenant_job_ids: the jobs that have a tenant, with their tenant_lanes.
create or replace function pgbaton._pick_all(
    sleeper pgbaton.sleeper, lane_ids integer[], batch_size integer, out plain_ids bigint[], out keyed_ids bigint[],
    out jobs integer, out queue_ids integer[], out limited_ids integer[], out lease interval,
    out skipped_lane_ids integer[], out has_repeated_key boolean, out tenant_job_ids bigint[],
    out tenant_lanes pgbaton.lane[]
)
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_step constant bigint := 16384;  -- the largest of _pick_from_lanes
    v_jobs integer := 0;
    v_keys text[];
    v_job record;
begin
    if v_event_floor is not null then
        -- A rewind outlives the job for which it was written.
        perform from pgbaton.lane as l
        cross join lateral (
            select min(r.position) as position from pgbaton.rewind as r where r.lane_id = l.id and r.id >= v_event_floor
        ) as r
        where l.id = any (lane_ids) and (l.queue_id = any (sleeper.queue_ids)) is not false and exists (
            select from pgbaton.claimable_span as s
            where s.lane_id = l.id and s.position >= r.position
                and s.position < (select w.value from pgbaton._newest_watermark('lane', l.id) as w)
            offset 0
        );
        if found then
            return;
        end if;
    end if;
    for v_job in
        -- Nothing is locked unless the claim has room for all. A job with an xmax is most likely being claimed.
        select
            j.*,
            count(*) over () < 64 and count(*) filter (where j.xmax = 0) over () < batch_size
            and bool_and(j.lo = j.hi and j.state <> 'unknown_retry') over () as is_simple
        from (
            select l.id as lane_id, l.queue_id, l.tenant_lane, l.start, q.lease, q.is_limited, s.*
            from (
                select n.id, n.queue_id, case when n.ring_id is not null then n end as tenant_lane, coalesce(case
                    when n.has_watermark then (select w.value from pgbaton._newest_watermark('lane', n.id) as w)
                end, 0) as start
                from pgbaton.lane as n
                where n.id = any (lane_ids) and (n.queue_id = any (sleeper.queue_ids)) is not false
                    and pgbaton._lane_matches(
                        n.queue_id, n.job_type, n.tags, sleeper.job_types, sleeper.types_by_queue, sleeper.tags
                    )
                offset 0
            ) as l
            cross join lateral (
                (
                    select true as is_plain, n.lo, n.hi, n.position, n.state, n.held_key, n.xmax
                    from pgbaton.ready_span as n
                    where n.lane_id = l.id and n.position >= l.start
                    order by n.lane_id, n.position
                )
                union all
                (
                    select false, n.lo, n.hi, n.position, n.state, n.held_key, n.xmax from only pgbaton.span as n
                    where n.lane_id = l.id and n.ready and n.position >= l.start
                    order by n.lane_id, n.position
                )
            ) as s
            cross join lateral (
                select n.lease, n.is_limited from pgbaton.queue as n where n.id = l.queue_id and not n.is_paused
                offset 0
            ) as q
            limit 64
        ) as j
    loop
        if not v_job.is_simple
            or not pgbaton._is_advisory_lock_free(pgbaton._advisory_class('queue drain'), v_job.queue_id)
            or pgbaton._has_timed_pauses_or_tenant_limits()
                and pgbaton._paused_queues(array[v_job.queue_id]) is not null
        then
            return;
        end if;
        if v_job.is_plain then
            perform from pgbaton.ready_span as s where s.hi = v_job.hi and s.lo = s.hi
                and (s.lane_id = v_job.lane_id and s.state = v_job.state) is true
            for update skip locked;
        else
            perform from only pgbaton.span as s where s.lo = v_job.lo and s.lo = s.hi
                and (s.ready and s.lane_id = v_job.lane_id and s.state = v_job.state) is true
            for update skip locked;
        end if;
        if not found then
            skipped_lane_ids := skipped_lane_ids || v_job.lane_id;
            continue;
        elsif v_jobs + 1 = batch_size then
            return;
        elsif v_job.is_plain then
            plain_ids := plain_ids || v_job.lo;
        else
            keyed_ids := keyed_ids || v_job.lo;
            has_repeated_key := has_repeated_key or v_job.held_key = any (v_keys);
            v_keys := v_keys || v_job.held_key;
        end if;
        v_jobs := v_jobs + 1;
        queue_ids := queue_ids || v_job.queue_id;
        lease := case when v_jobs = 1 then v_job.lease end;
        if v_job.is_limited then
            limited_ids := limited_ids || v_job.queue_id;
        end if;
        if pgbaton._is_tenant_lane(v_job.lane_id) then
            tenant_lanes := tenant_lanes || v_job.tenant_lane;
            tenant_job_ids := tenant_job_ids || v_job.lo;
            if random() * 128 < 1 then  -- as in _pick_for_tenant
                perform pgbaton._advance_watermark(v_job.lane_id, v_job.is_plain, v_job.start, 512);
            end if;
        elsif v_job.position >= v_job.start + v_step and (v_job.start = 0 or random() * 16 < 1) then
            -- Not every time: it cannot pass the horizon, so in a busy database it lags at nearly every job.
            perform pgbaton._advance_watermark(v_job.lane_id, v_job.is_plain, v_job.start, v_step / 2);
        end if;
    end loop;
    jobs := v_jobs;
end;
$$;
