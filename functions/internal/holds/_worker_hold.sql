-- Why no worker has taken the claimable jobs of a lane that no pause or limit holds. Workers whose heartbeats name no
-- subscriptions are known by the jobs that they hold or wait for.
create or replace function pgbaton._worker_hold(lane pgbaton.lane, at timestamptz)
returns text
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_queue constant pgbaton.queue := (select q from pgbaton.queue as q where q.id = lane.queue_id);
    v_live record;
    v_idle record;
begin
    select
        count(*) as workers,
        coalesce(array_agg(w.worker_id) filter (where w.subscribes and w.tags <@ lane.tags), '{}') as subscribers,
        coalesce(array_agg(w.worker_id) filter (where not w.subscribes or not w.tags <@ lane.tags), '{}') as others,
        bool_or(w.subscribes is null and w.tags <@ lane.tags) as may_subscribe,
        bool_or(w.subscribes is not false) as has_type
    into v_live
    from pgbaton._live_workers(v_queue, lane.job_type, at) as w;
    select
        bool_or(m.matches and (s.queue_ids is null or lane.queue_id = any (s.queue_ids || s.limited_ids))) as takes_it,
        bool_or(
            not s.types_by_queue -> lane.queue_id::text ? lane.job_type and s.worker_id <> all (v_live.others)
        ) as leaves_it_out,
        bool_or(case
            when not m.matches and lane.queue_id = any (s.limited_ids)
                and s.expected_by > at and s.expected_by <= pgbaton._now() + pgbaton._offer_time()
            then exists (
                select from pgbaton.lane as l
                where l.queue_id = lane.queue_id
                    and pgbaton._lane_matches(l.queue_id, l.job_type, l.tags, s.job_types, s.types_by_queue, s.tags)
                    and exists (select from pgbaton.claimable_span as c where c.lane_id = l.id offset 0)
            )
        end) as has_offer
    into v_idle
    from pgbaton.sleeper as s
    cross join lateral (
        select pgbaton._lane_matches(lane.queue_id, lane.job_type, lane.tags, s.job_types, s.types_by_queue, s.tags)
    ) as m (matches)
    where s.id >= v_floor and s.asleep_until > at - interval '2 seconds';

    if v_idle.has_offer then
        return 'offered';
    elsif v_idle.takes_it then
        return 'next claim';
    elsif v_idle.leaves_it_out then
        return 'list';
    elsif exists (
        select from pgbaton.held_span as s
        where case
            when s.worker_id in (select unnest(v_live.subscribers)) then true
            when s.queue_id = lane.queue_id and s.worker_id not in (select unnest(v_live.others))
                then (select l.job_type = lane.job_type from pgbaton.lane as l where l.id = s.lane_id)
                    and pgbaton._silent_since(s.worker_id, s.queue_id, s.claimed_at, at) is null
        end
    ) then
        return 'busy workers';
    end if;
    return case
        when v_live.subscribers <> '{}' then 'idle workers'
        when v_live.may_subscribe then 'next claim'
        when v_live.workers = 0 then 'no worker'
        when v_live.has_type then 'other tags'
        else 'other jobs'
    end;
end;
$$;
