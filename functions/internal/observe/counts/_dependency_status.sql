-- The status of jobs that wait for other jobs, taken from the worst of their direct and indirect blockers: "dependency"
-- (a blocker will not complete without an operator), "paused dependency", "scheduled" or "waiting". A blocker in a
-- queue where the caller lacks the action counts as waiting. rates_as_delays: as for queue_progress.
create or replace function pgbaton._dependency_status(
    job_ids bigint[], at timestamptz, horizon_at timestamptz, action text, rates_as_delays boolean default false
)
returns table (job_id bigint, status text)
language plpgsql volatile
as $$
declare
    v_is_restricted constant boolean := pgbaton._allowed_queues(action) is not null;
    v_dependents jsonb;  -- maps the id of a job to the ids of the jobs that wait for it
    v_ids bigint[];
    v_statuses text[];
begin
    with recursive upstream as (
        select j.id, false as is_foreign from unnest(job_ids) as j (id)
        union
        select b.blocker_id, v_is_restricted and pgbaton._granted_ids(array[b.blocker_id], action) = '{}'
        from upstream as u
        cross join lateral pgbaton._blockers_of(case when not u.is_foreign then u.id else 0 end) as b
    ), nodes as materialized (
        select
            u.id, u.is_foreign, pgbaton._live_span(u.id) as span,
            array(select b.blocker_id from pgbaton._blockers_of(u.id) as b where not u.is_foreign) as blocker_ids
        from upstream as u
    ), limited as materialized (
        select l.id
        from pgbaton._rate_limited_lanes(array(select distinct (n.span).lane_id from nodes as n), horizon_at) as l (id)
        where rates_as_delays
    ), sources as (
        select n.id, case
            when n.is_foreign then 'waiting'  -- reveals nothing about an inaccessible job
            when (n.span).lo is null then
                case when pgbaton._parent_status(n.id, 'wait') = 'blocked' then 'dependency' else 'waiting' end
            when t.status = 'failed' then 'dependency'
            when t.status in ('paused queue', 'paused key') then 'paused dependency'
            when t.status = 'scheduled' then 'scheduled'
            when rates_as_delays and t.status in ('ready', 'waiting', 'backing_off') and (
                (n.span).lane_id in (select l.id from limited as l)
                or (pgbaton._key_rate((n.span).queue_id, (n.span).singleton_key)).until > horizon_at
            ) then 'scheduled'
            -- A job without blockers, or with one that appeared during this statement, is about to make progress.
            when t.status not in ('key', 'dependency') or n.blocker_ids = '{}' or exists (
                select from unnest(n.blocker_ids) as b (id) where b.id not in (select u.id from upstream as u)
            ) then 'waiting'
        end as status
        from nodes as n
        cross join lateral pgbaton._span_status(n.span, at, horizon_at) as t
    )
    select array_agg(s.id), array_agg(s.status), (
        select jsonb_object_agg(d.id, d.dependents) from (
            select b.id, jsonb_agg(n.id) as dependents
            from nodes as n
            cross join lateral unnest(n.blocker_ids) as b (id)
            group by b.id
        ) as d
    )
    into v_ids, v_statuses, v_dependents
    from sources as s
    where s.status is not null;

    return query
    with recursive reached as (
        select s.id, s.status from unnest(v_ids, v_statuses) as s (id, status)
        union
        select d.id::bigint, r.status
        from reached as r
        cross join lateral jsonb_array_elements_text(v_dependents -> r.id::text) as d (id)
    )
    select a.id, case
        -- No status reaches a job that is on a cycle or waits for one, so null also means dependency.
        when bool_or(a.status = 'dependency') is not false then 'dependency'
        when bool_or(a.status = 'paused dependency') then 'paused dependency'
        when bool_or(a.status = 'scheduled') then 'scheduled'
        else 'waiting'
    end
    from (
        select r.id, r.status from reached as r
        union all
        select j.id, null from unnest(job_ids) as j (id)
    ) as a
    group by a.id
    having bool_or(a.status is null);
end;
$$;
