-- Why no worker has taken the claimable jobs of each of these lanes, if no pause or limit holds it. Workers whose
-- heartbeats name no subscriptions are known by the jobs that they hold or wait for.
-- limits: by the id of each lane that is at a limit, the tenant whose limit that is (empty: the queue's).
-- hold_at_limit: for such a lane, its hold if its workers are busy, absent or polling while other workers use that
-- limit; otherwise null. No start is kept for such workers, so the lane also misses the next one.
create or replace function pgbaton._worker_holds(lane_ids integer[], limits jsonb, at timestamptz)
returns table (lane_id integer, hold text, hold_at_limit text)
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_offered_until constant timestamptz := pgbaton._now() + pgbaton._offer_time();
    v_busy_ids text[];
    v_holders jsonb;  -- by _tenant_key
begin
    if lane_ids = '{}' then
        return;
    end if;
    with holders as materialized (select h.* from pgbaton._lease_holders(at) as h)
    select array(select distinct h.worker_id from holders as h), jsonb_object_agg(g.key, g.holders)
    into v_busy_ids, v_holders
    from (
        select
            pgbaton._tenant_key(h.queue_id, t.tenant) as key,
            jsonb_agg(jsonb_build_object('worker_id', h.worker_id, 'job_type', h.job_type, 'has_live', h.has_live))
            as holders
        from holders as h
        cross join lateral (values (''), (nullif(h.tenant, ''))) as t (tenant)
        where t.tenant is not null
        group by 1
    ) as g;

    return query
    with sleepers as materialized (
        -- One row for those that ask for the same jobs, with values that no lane has to decompress again.
        select
            array_agg(s.worker_id) as worker_ids, s.asleep_until > at - interval '2 seconds' as is_asleep,
            bool_or(s.expected_by > at) as is_expected,
            bool_or(s.expected_by > at and s.expected_by <= v_offered_until) as has_offer,
            case when s.queue_ids is not null then s.queue_ids || s.limited_ids end as queue_ids,
            s.limited_ids || '{}'::integer[] as limited_ids,
            case when s.job_types is not null then array(select distinct unnest(s.job_types)) end as job_types,
            s.types_by_queue #> '{}' as types_by_queue, s.tags
        from pgbaton.sleeper as s
        where s.id >= v_floor and (s.asleep_until > at - interval '2 seconds' or s.expected_by > at)
        group by 2, s.queue_ids, s.limited_ids, s.job_types, s.types_by_queue, s.tags
    )
    select i.id, case when h.is_offered then 'offered' else h.hold end, case
        when i.limited_by is not null and h.hold in ('busy workers', 'idle workers', 'other jobs', 'other tags') then (
            select case
                when bool_or(coalesce((w.takers -> r.worker_id)::boolean, r.job_type = l.job_type)) then null
                when bool_or(r.has_live) then h.hold
                -- Short jobs under a rate are seldom running, but their workers wait for the next start.
                when exists (
                    select from sleepers as s
                    where case when s.is_expected and l.queue_id = any (s.limited_ids) then pgbaton._has_jobs_for(
                        l.queue_id, i.limited_by, s.job_types, s.types_by_queue, s.tags
                    ) end
                ) then h.hold
            end
            from jsonb_to_recordset(v_holders -> pgbaton._tenant_key(l.queue_id, i.limited_by))
                as r (worker_id text, job_type text, has_live boolean)
        )
    end
    from (
        select n.*, exists (select from unnest(v_busy_ids) as b (id) where (n.takers -> b.id)::boolean) as are_busy
        from pgbaton._lane_workers(lane_ids, at) as n
        offset 0
    ) as w
    cross join lateral pgbaton._lane_kinds(w.ids, array(select distinct unnest(s.tags) from sleepers as s)) as l
    cross join lateral (
        select bool_or(case when s.has_offer and not m.matches and l.queue_id = any (s.limited_ids) then
            pgbaton._has_jobs_for(l.queue_id, '', s.job_types, s.types_by_queue, s.tags)
        end) as is_offered, case
            when bool_or(m.matches and (s.queue_ids is null or l.queue_id = any (s.queue_ids))) then 'next claim'
            when bool_or(case when not s.types_by_queue -> l.queue_id::text ? l.job_type then exists (
                select from unnest(s.worker_ids) as u (id) where (w.takers -> u.id)::boolean is not false
            ) end) then 'list'
            when w.are_busy or exists (
                select from jsonb_to_recordset(v_holders -> pgbaton._tenant_key(l.queue_id, ''))
                    as r (worker_id text, job_type text, has_live boolean)
                where r.job_type = l.job_type and r.has_live and not w.takers ? r.worker_id
            ) then 'busy workers'
            else w.hold
        end as hold
        from sleepers as s
        cross join lateral (
            select pgbaton._lane_matches(l.queue_id, l.job_type, l.tags, s.job_types, s.types_by_queue, s.tags)
        ) as m (matches)
        where s.is_asleep
        offset 0
    ) as h
    cross join lateral (select u.id, limits ->> u.id::text as limited_by from unnest(l.ids) as u (id)) as i;
end;
$$;
