-- How long the claimable jobs of these types should stay unclaimed so that a list can fill; null if there are none.
-- It is 0 when waiting gains nothing or has lasted max_wait: there are min_jobs, one of them is a retry, or a key has
-- due jobs that could not join the list, which takes jobs_per_key of each key. Reads at most min_jobs claimable spans.
-- max_wait counts from the earliest _list_start. A job that was claimed before has had its wait, so a snooze or a
-- release does not begin another.
-- lanes: the result of _filter_lanes, if the caller has it.
create or replace function pgbaton._list_wait(
    queue pgbaton.queue, job_types text[], tags text[], min_jobs integer, jobs_per_key integer, max_wait interval,
    lanes pgbaton.lane[] default null
)
returns interval
language plpgsql volatile
as $$
declare
    v_plain_ids constant integer[] := case when queue.policy = 'standard' then array[queue.id] end;
    v_lanes pgbaton.lanes := case
        when lanes is null
            then pgbaton._scan_starts(
                array[queue.id], v_plain_ids, pgbaton._event_floor(), row(null, null, job_types, null, tags)
            )
        else pgbaton._starts_of_lanes(lanes, v_plain_ids, pgbaton._event_floor())
    end;
    v_now timestamptz := pgbaton._now();
    v_list record;
begin
    if pgbaton._has_tenant_lanes(v_lanes.lane_ids) then
        v_lanes := pgbaton._open_lanes(v_lanes, tags, min_jobs);
    end if;
    select
        sum(c.size + f.jobs) as jobs,
        min(case
            when c.claimed_at is not null then coalesce(j.waits_since, j.created_at)
            else pgbaton._list_start(j.created_at, j.waits_since, c.run_at, c.changed_at, c.held_key)
        end) as since,
        bool_or(c.attempt > 0 or f.jobs >= jobs_per_key or f.has_other_type) as is_urgent
    into v_list
    from (
        select s.lo, s.hi - s.lo + 1 as size, s.run_at, s.changed_at, s.claimed_at, s.attempt, s.held_key
        from unnest(v_lanes.lane_ids, v_lanes.starts) as l (id, start)
        cross join lateral (
            select n.lo, n.hi, n.run_at, n.changed_at, n.claimed_at, n.attempt, n.held_key
            from pgbaton.claimable_span as n
            where n.lane_id = l.id and n.position >= l.start
            offset 0
        ) as s
        limit min_jobs
    ) as c
    cross join lateral (select k.created_at, k.waits_since from pgbaton.job as k where k.id = c.lo offset 0) as j
    cross join lateral (
        select coalesce(sum(w.size), 0) as jobs, bool_or(w.lane_id <> all (v_lanes.lane_ids)) as has_other_type
        from (
            select n.hi - n.lo + 1 as size, n.lane_id, n.run_at from only pgbaton.span as n
            where n.queue_id = (queue).id and n.singleton_key = c.held_key and n.state = 'waiting'
            order by n.key_position
            limit jobs_per_key
        ) as w
        where (w.run_at > v_now) is not true
    ) as f;
    if v_list.jobs is null then
        return null;
    end if;
    v_now := pgbaton._now();  -- now later than every job that was read, unless the clock was set back
    if v_list.jobs >= min_jobs or v_list.is_urgent or v_list.since > v_now then
        return interval '0';
    end if;
    -- Any worker's heartbeat brings its max_wait into health(), so no value may overflow. The cap is about 100 years.
    max_wait := make_interval(secs => least(greatest(extract(epoch from max_wait), 0), 3.2e9));
    return greatest(pgbaton._add_interval(v_list.since, max_wait) - v_now, interval '0');
end;
$$;
