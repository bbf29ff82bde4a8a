-- Notifies the workers that are idle on these lanes, and returns whether there were any. Of those that take turns it
-- wakes one for each job.
-- jobs: how many became claimable; by default one for each element of lane_ids.
-- at: when the jobs become due, if not now. Workers that check by then anyway are not notified; a woken worker
-- registers again with a wait that ends then.
-- max_sleepers: how many to wake at most of the workers that do not take turns.
-- may_announce: a single job may be announced. Its worker then reads nothing but that lane, and sleeps on. So pass it
-- only if the jobs are claimable now, and another call tells the sleepers of any due time.
-- Call it after the write that makes the jobs claimable. A worker that registers too late to be seen here then finds
-- this transaction in _is_seen_by_all, and keeps polling until it ends.
create or replace function pgbaton._wake_lanes(
    lane_ids integer[], at timestamptz default null, max_sleepers bigint default null, jobs bigint default null,
    may_announce boolean default false
)
returns boolean
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._floor_for_waking();
    v_sleepers pgbaton.sleeper[];
begin
    if at is not null then
        perform pg_try_advisory_xact_lock_shared(pgbaton._advisory_class('later job'), 0);  -- see _has_open_delays
    end if;
    v_sleepers := array(
        select s from pgbaton.sleeper as s
        where s.id >= v_floor and (at is null or s.asleep_until > at) and exists (
            select from pgbaton.lane as l
            where l.id = any (lane_ids) and (s.queue_ids is null or l.queue_id = any (s.queue_ids))
                and pgbaton._lane_matches(l.queue_id, l.job_type, l.tags, s.job_types, s.types_by_queue, s.tags)
            offset 0
        )
    );
    if cardinality(v_sleepers) = 0 then
        return false;
    end if;
    if max_sleepers is not null then
        v_sleepers := array(
            select s from unnest(v_sleepers) as s where s.takes_turns and pgbaton._is_read_committed()
        ) || array(
            select s from unnest(v_sleepers) as s where (s.takes_turns and pgbaton._is_read_committed()) is not true
            limit max_sleepers
        );
    end if;
    lane_ids := array_remove(lane_ids, null);
    perform pgbaton._notify_sleepers(
        v_sleepers, case when at is null then greatest(coalesce(jobs, cardinality(lane_ids)), 1) else 1 end, at,
        lane_ids[1] <> any (lane_ids),
        case when may_announce then lane_ids[1] end
    );
    return true;
end;
$$;
