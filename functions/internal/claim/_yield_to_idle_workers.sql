-- Keeps a claim from using up a limit whose first job only another worker takes. It offers such jobs to the workers
-- that are waiting for them, and returns the lanes and rings that this claim must leave alone; null if none.
-- A worker waits from when it registers without a claimable job, until it leases one, registers although it has one, or
-- misses an offer. So capacity is never kept for longer than _offer_time, whatever the other worker does.
-- Above READ COMMITTED it does nothing, since the snapshot does not show who is waiting.
create or replace function pgbaton._yield_to_idle_workers(
    worker_id text, limited_ids integer[], job_types text[], types_by_queue jsonb, tags text[], batch_size integer
)
returns integer[]
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_now constant timestamptz := pgbaton._now();
    v_own_tags constant text[] := tags;
    v_event_floor bigint;
    v_waiting pgbaton.sleeper[];
    v_yielding pgbaton.sleeper[];
    v_is_expected boolean;
    v_first record;
    v_behind integer[];
    v_yielded integer[];
begin
    select
        array_agg(s) filter (where o.is_unlike and s.expected_by > v_now),
        array_agg(s) filter (where o.is_unlike and s.limited_ids is null),
        bool_or(o.is_own and s.expected_by <= v_now + pgbaton._offer_time())
    into v_waiting, v_yielding, v_is_expected
    from pgbaton.sleeper as s
    cross join lateral (
        select
            s.worker_id = _yield_to_idle_workers.worker_id as is_own,
            s.worker_id <> _yield_to_idle_workers.worker_id and (s.job_types, s.types_by_queue, s.tags) is distinct from
            (_yield_to_idle_workers.job_types, _yield_to_idle_workers.types_by_queue, v_own_tags) as is_unlike
    ) as o
    where s.id >= v_floor and (coalesce(s.limited_ids, s.queue_ids) && _yield_to_idle_workers.limited_ids) is not false;
    if v_waiting is null and v_yielding is null or not pgbaton._is_read_committed() then
        return null;
    end if;
    -- Those who left the capacity to this worker take what remains, or begin to wait in their turn.
    if v_is_expected then
        perform pgbaton._notify_sleepers(v_yielding, 1, null, true);
    end if;
    if v_waiting is null then
        return null;
    end if;

    v_event_floor := pgbaton._event_floor();
    for v_first in
        select f.lane, n.place
        from pgbaton.lane as l
        cross join lateral (
            -- A ring has no tenant's tag, so a worker that requires one has its own first turns in it.
            select distinct r.tags
            from unnest(v_waiting) as s
            cross join lateral (
                select case when l.id < 0 and s.tags <> '{}' then array(
                    select t from unnest(s.tags) as t where starts_with(t, 'tenant:')
                ) else '{}' end as tags
            ) as r
            where l.queue_id = any (s.limited_ids) and pgbaton._lane_matches(
                l.queue_id, l.job_type, l.tags || r.tags, s.job_types, s.types_by_queue, s.tags
            )
        ) as w
        cross join lateral pgbaton._next_in_line(l.id, w.tags, 8, v_event_floor, v_now) as n
        cross join lateral (select o as lane from pgbaton.lane as o where o.id = n.lane_id offset 0) as f
        where l.queue_id = any (limited_ids) and l.tenant = ''
            and not pgbaton._lane_matches(l.queue_id, l.job_type, l.tags, job_types, types_by_queue, v_own_tags)
            and not pgbaton._lane_matches(
                l.queue_id, l.job_type, (f.lane).tags, job_types, types_by_queue, v_own_tags
            )
        order by l.priority desc, n.place
        limit 16  -- bounds the work of one claim
    loop
        v_behind := pgbaton._lanes_behind(v_first.lane, v_first.place, job_types, types_by_queue, tags, batch_size);
        continue when v_behind is null or v_behind <@ v_yielded;
        if pgbaton._offer_lane(v_first.lane, v_waiting) then
            v_yielded := v_yielded || v_behind;
        end if;
    end loop;
    return v_yielded;
end;
$$;
