-- Keeps a claim from using up a limit whose first job only another worker takes. It offers such jobs to the workers
-- that are waiting for them.
-- yielded: the lanes and rings that this claim must leave alone. wanted: the lanes with jobs for waiting workers that
-- are not behind an offer, for _pass_on_capacity. Both are null if there are none.
-- A worker waits from when it has a free slot and no job that it may claim, until it claims or misses an offer. So no
-- worker can keep capacity from the others for longer than _offer_time.
-- Above READ COMMITTED it does nothing, since the snapshot does not show who is waiting.
create or replace function pgbaton._yield_to_sleepers(
    worker_id text, limited_ids integer[], filter pgbaton.worker_filter, batch_size integer,
    out yielded integer[], out wanted integer[]
)
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_now constant timestamptz := pgbaton._now();
    v_event_floor bigint;
    v_waiting pgbaton.sleeper[];
    v_own_lanes pgbaton.lane[];  -- those of its job types, with any tags
    v_first record;
    v_lane pgbaton.lane;
    v_behind record;
    v_offered text[] := '{}';  -- the limits that are offered: a queue's id, or that and a tenant
begin
    select array_agg(s) into v_waiting
    from pgbaton.sleeper as s
    where s.id >= v_floor and s.expected_by > v_now and s.limited_ids && _yield_to_sleepers.limited_ids
        and s.worker_id <> _yield_to_sleepers.worker_id and (s.job_types, s.types_by_queue, s.tags)
        is distinct from (filter.job_types, filter.types_by_queue, filter.tags);
    if v_waiting is null or not pgbaton._is_read_committed() then
        return;
    end if;

    v_event_floor := pgbaton._event_floor();
    v_own_lanes := pgbaton._filter_lanes(limited_ids, filter.job_types, filter.types_by_queue, '{}');
    for v_first in
        select f.lane, n.place
        from (
            -- A ring has no tenant's tag, so a worker that requires one has its own first turns in it.
            select distinct
                m.id, m.priority, r.tags,
                m.id in (select o.id from unnest(v_own_lanes) as o) as has_own_type, m.tags as lane_tags
            from (select distinct w.limited_ids, w.job_types, w.types_by_queue, w.tags from unnest(v_waiting) as w) as s
            cross join lateral unnest(pgbaton._filter_lanes(
                array(select unnest(s.limited_ids) intersect select unnest(_yield_to_sleepers.limited_ids)),
                s.job_types, s.types_by_queue, '{}'
            )) as m
            cross join lateral (
                select case when pgbaton._is_tenant_lane(m.id) and s.tags <> '{}' then array(
                    select t from unnest(s.tags) as t where starts_with(t, 'tenant:')
                ) else '{}' end as tags
            ) as r
            where m.tags || r.tags @> s.tags
            offset 0
        ) as l
        cross join lateral pgbaton._next_in_line(l.id, l.tags, 8, v_event_floor, v_now) as n
        cross join lateral (select o as lane from pgbaton.lane as o where o.id = n.lane_id offset 0) as f
        where not (l.has_own_type and l.lane_tags @> filter.tags)
            and not (l.has_own_type and (f.lane).tags @> filter.tags)
        order by l.priority desc, n.place
        limit 16  -- bounds the work of one claim
    loop
        v_lane := v_first.lane;
        continue when v_offered && array[v_lane.queue_id::text, v_lane.queue_id || ' ' || v_lane.tenant];
        v_behind := pgbaton._lanes_behind(v_lane, v_first.place, filter, batch_size, v_waiting, yielded);
        if (case when v_behind.lane_ids is not null then pgbaton._offer_lane(v_lane, v_waiting) end) then
            yielded := yielded || v_behind.lane_ids;
            v_offered := v_offered
                || concat_ws(' ', v_lane.queue_id, case when not v_behind.is_queue_limit then v_lane.tenant end);
        else
            wanted := wanted || v_lane.id;
        end if;
    end loop;
end;
$$;
