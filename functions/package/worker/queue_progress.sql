-- Tells a worker that drains queues whether it is finished: counts their jobs, with a row for each queue, status and
-- cause. Workers have something to do now or soon while there is a row with the status running, ready, backing_off
-- (after a failed attempt) or waiting (for other jobs, or for a time within the horizon). The other statuses are
-- scheduled (beyond the horizon, or behind such a job), failed, and blocked, which needs an operator. Its cause is
-- "failed job" (it holds the key), "dependency", "paused dependency", "paused queue" or "paused key".
--
-- queues: the queues' names.
-- job_type and tags: only the jobs that a worker with this filter claims.
-- since: adds rows for the jobs that have completed or expired since then, and gives jobs that failed before it the
-- status failed_earlier.
-- horizon: how far ahead a delayed job still counts as waiting; null is any time. The end of a timed pause of
-- its queue or tenant counts like a delay.
-- quick: returns only one row, with a partial count, if a job is running or ready. Otherwise it reads all live jobs.
-- rates_as_delays: a job that a rate limit holds back until after the horizon is scheduled. By default, a job that the
-- rate of its queue or tenant holds back is ready, and a retry is backing_off under any rate.
-- Raises PB001, PB009, 2202E, 22004 or 22023.
create or replace function pgbaton.queue_progress(
    queues text[], job_type text default null, tags text[] default '{}', since timestamptz default null,
    horizon interval default null, quick boolean default false, rates_as_delays boolean default false
)
returns setof pgbaton.job_progress
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_tags constant text[] := pgbaton._normalize_tags(tags);
    v_is_restricted constant boolean := pgbaton._allowed_queues('work') is not null;
    v_queue_ids integer[];
    v_lane_ids integer[];
    v_horizon_at timestamptz;
begin
    perform pgbaton._check_flat('queues', array_ndims(queues)), pgbaton._check_duration('horizon', horizon);
    if queues is null or array_position(queues, null) is not null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = 'queues is null or contains a null',
            hint = 'Pass an array of queue names.';
    end if;
    v_queue_ids := array(
        select case
            when v_is_restricted then (pgbaton._queue_filter(n.name, 'work'))[1]
            else (pgbaton._require_queue(n.name)).id
        end
        from unnest(queues) as n (name)
    );
    v_lane_ids := array(
        select l.id from pgbaton.lane as l
        where l.queue_id = any (v_queue_ids) and l.tags @> v_tags
            and (queue_progress.job_type is null or l.job_type = queue_progress.job_type)
    );
    if quick then
        v_horizon_at := coalesce(pgbaton._add_interval(pgbaton._now(), horizon), 'infinity');
        return query
        select
            (select q.name from pgbaton.queue as q where q.id = f.queue_id), f.status, null::text, f.hi - f.lo + 1,
            f.lo, f.singleton_key
        from (
            select s.queue_id, 'running' as status, s.lo, s.hi, s.singleton_key from pgbaton.held_span as s
            where s.lease_until > pgbaton._now() and (s.lane_id in (select unnest(v_lane_ids))) is true
            union all
            select s.queue_id, t.status, s.lo, s.hi, s.singleton_key
            from unnest(v_lane_ids) as l (id)
            -- The end of each table's index: through the view claimable_span, the planner may sort the whole lane.
            cross join lateral (
                (
                    select n.queue_id, n.lo, n.hi, n.singleton_key from only pgbaton.span as n
                    where n.ready and n.lane_id = l.id
                    order by n.position desc
                    limit 1
                )
                union all
                (
                    select n.queue_id, n.lo, n.hi, n.singleton_key from pgbaton.ready_span as n
                    where n.lane_id = l.id
                    order by n.position desc
                    limit 1
                )
            ) as s
            cross join lateral pgbaton._span_status(pgbaton._live_span(s.lo), 'infinity', v_horizon_at) as t
            where case
                when t.status <> 'ready' then false
                when rates_as_delays
                    then not exists (select from pgbaton._rate_limited_lanes(array[l.id], v_horizon_at))
                else true
            end
            limit 1
        ) as f;
        if found then
            return;
        end if;
    end if;
    return query
    select p.* from pgbaton._progress(v_lane_ids, null, null, since, horizon, 'work', rates_as_delays is true) as p;
    return query
    select
        (select q.name from pgbaton.queue as q where q.id = h.queue_id), h.status, null::text,
        sum(h.hi - h.lo + 1)::bigint, min(h.lo), null::text
    from unnest(v_lane_ids) as l (id)
    cross join lateral (
        select n.queue_id, n.lo, n.hi, case n.state when 'completed' then 'completed' else 'expired' end as status
        from pgbaton.job_history as n
        where n.lane_id = l.id and n.finished_at >= since
            and (n.state = 'completed' or n.resolution = 'expired' and n.state <> 'failed')
        offset 0
    ) as h
    where since is not null
    group by h.queue_id, h.status;
end;
$$;
