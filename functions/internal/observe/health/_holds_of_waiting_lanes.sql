-- What holds these waiting lanes, which come oldest first: each hold, with the queue or tenant that it concerns. Of
-- each queue, it asks about the workers for the first 20 lanes that no limit holds, and for the first 20 under one. A
-- limit is reported as the silent worker whose jobs count against it, or as the lane's workers if they miss its starts.
create or replace function pgbaton._holds_of_waiting_lanes(lane_ids integer[], at timestamptz)
returns table (queue text, hold text, subject text, lane_id integer, job_type text, tenant text, worker_id text)
language plpgsql volatile
as $$
declare
    v_running jsonb;
    v_silent jsonb;  -- the name of a silent worker, by _tenant_key
begin
    if lane_ids = '{}' then
        return;
    end if;
    v_running := pgbaton._running_per_tenant();
    select jsonb_object_agg(pgbaton._tenant_key(h.queue_id, t.tenant), h.worker_id order by h.worker_id) into v_silent
    from pgbaton._lease_holders(at) as h
    cross join lateral (values (''), (h.tenant)) as t (tenant)
    where h.has_silent;

    return query
    with queues as materialized (
        select q.id, q.name, g.lanes, case when q.is_limited then (
            select a.hold from pgbaton._allowances(q.id, '', at) as a where a.free = 0 limit 1
        ) end as hold
        from (
            select (l.lane).queue_id, array_agg(l.lane order by u.ordinal) as lanes
            from unnest(lane_ids) with ordinality as u (id, ordinal)
            cross join lateral (select n as lane from pgbaton.lane as n where n.id = u.id offset 0) as l
            group by 1
        ) as g
        cross join lateral (select n.* from pgbaton.queue as n where n.id = g.queue_id offset 0) as q
    ), lanes as materialized (
        select
            q.name, l.id, l.job_type, h.*, s.silent_worker,
            s.silent_worker is null and row_number() over (
                partition by q.id, h.hold is null, s.silent_worker is null order by l.ordinality
            ) <= 20 as is_asked
        from queues as q
        cross join lateral unnest(q.lanes) with ordinality as l
        cross join lateral (
            select
                coalesce(q.hold, case when l.tenant <> '' then (
                    select a.hold from pgbaton._tenant_allowance(q.id, l.tenant, v_running, at) as a
                ) end) as hold,
                case when q.hold is null then l.tenant else '' end as limited_by
            offset 0
        ) as h
        cross join lateral (
            select case when h.hold like '% concurrency' then v_silent ->> pgbaton._tenant_key(q.id, h.limited_by) end
        ) as s (silent_worker)
    )
    select
        l.name, coalesce(h.worker_hold, case when l.silent_worker is null then l.hold else 'silent worker' end),
        concat(format('"%s"', l.name), ' (' || case
            when h.worker_hold is null then nullif(concat_ws(
                ', ', 'tenant "' || nullif(l.limited_by, '') || '"', 'worker "' || l.silent_worker || '"'
            ), '')
            when l.hold is not null or h.worker_hold in ('other jobs', 'list') then format('job type "%s"', l.job_type)
        end || ')'),
        l.id, l.job_type, nullif(l.limited_by, ''), l.silent_worker
    from lanes as l
    left join pgbaton._worker_holds(
        array(select n.id from lanes as n where n.is_asked),
        (select jsonb_object_agg(n.id, n.limited_by) from lanes as n where n.is_asked and n.hold is not null), at
    ) as w on w.lane_id = l.id
    cross join lateral (select case when l.hold is null then w.hold else w.hold_at_limit end) as h (worker_hold)
    where l.is_asked or l.silent_worker is not null or l.hold is not null and l.limited_by <> '';
end;
$$;
