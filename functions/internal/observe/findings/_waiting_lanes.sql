-- Witnesses for _find_waits: due jobs that have waited for their queue's longest_wait, or for a minute without a
-- worker. Of each queue it examines 20 lanes, of as many job types as possible. Lists that are filling do not count
-- towards those.
create or replace function pgbaton._waiting_lanes(at timestamptz, queue_ids integer[])
returns table (
    queue_id integer, hold text, job_id bigint, since timestamptz, until timestamptz, is_alert boolean, subject jsonb
)
language plpgsql volatile
as $$
declare
    v_jobs constant jsonb := (select jsonb_agg(j) from pgbaton._slow_jobs(at, queue_ids) as j);
begin
    if v_jobs is null then
        return;
    end if;
    return query
    with jobs as materialized (
        select j.*, l.queue_id, l.job_type, l.tenant
        from jsonb_to_recordset(v_jobs) as j (lane_id integer, job_id bigint, since timestamptz, is_late boolean)
        cross join lateral (select n.* from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
    ), filling as materialized (
        select f.* from pgbaton._filling_lanes(array(select j.lane_id from jobs as j), at) as f
    ), asked as materialized (
        select j.*, pgbaton._live_span(j.job_id) as span, row_number() over () as ordinal
        from (
            select t.*, row_number() over (partition by t.queue_id order by t.is_late desc, t.turn, t.since) as place
            from (
                select n.*, row_number() over (partition by n.queue_id, n.job_type order by n.since) as turn
                from jobs as n
                where n.lane_id not in (select f.lane_id from filling as f)
            ) as t
        ) as j
        where j.place = 1 or j.place <= 20 and j.is_late
    ), held as materialized (
        -- Workers that miss the starts of a limit matter more than the limit.
        select distinct on (h.ordinal) h.ordinal, h.hold
        from pgbaton._holds_of_jobs(
            array(select a.job_id from asked as a order by a.ordinal),
            array(select a.span from asked as a order by a.ordinal), at
        ) as h
        inner join pgbaton._wait_kinds() as k on k.hold = h.hold and k.kind in ('no worker', 'backlog', 'limit')
        order by h.ordinal, k.kind = 'limit', h.rank
    ), silent as materialized (
        select h.queue_id, h.tenant from pgbaton._lease_holders(at) as h where h.has_silent
    )
    select
        a.queue_id, o.hold, a.job_id, a.since, null::timestamptz, a.is_late, jsonb_build_object(
            'job_type', case when o.hold in ('other jobs', 'other tags', 'list') then a.job_type end,
            'tenant', case when h.hold like 'tenant %' then a.tenant end
        )
    from asked as a
    left join held as h on h.ordinal = a.ordinal
    -- Any other hold, such as an expired lease, would have been dealt with by a claim. So none has come.
    left join pgbaton._worker_holds(
        array(select n.lane_id from asked as n where n.ordinal not in (select m.ordinal from held as m)), null, at
    ) as w on w.lane_id = a.lane_id
    cross join lateral (
        select case
            when h.hold like '% concurrency' and exists (
                select from silent as s
                where s.queue_id = a.queue_id and (h.hold = 'queue concurrency' or s.tenant = a.tenant)
            ) then 'lost slot'
            else coalesce(h.hold, w.hold)
        end
        offset 0
    ) as o (hold)
    where a.is_late or o.hold in ('no worker', 'other jobs', 'other tags')
    union all
    select j.queue_id, 'filling list', j.job_id, j.since, f.until, false, jsonb_build_object('job_type', j.job_type)
    from jobs as j
    inner join filling as f on f.lane_id = j.lane_id
    where j.is_late;
end;
$$;
