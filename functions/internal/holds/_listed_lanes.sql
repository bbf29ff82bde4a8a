-- Those of these lanes of a queue whose claimable jobs stay unclaimed while a list fills: every live worker that takes
-- them names a max_wait in its heartbeats, and _list_wait has time left. until: when the first of those waits ends.
create or replace function pgbaton._listed_lanes(queue pgbaton.queue, lane_ids integer[], at timestamptz)
returns table (lane_id integer, until timestamptz)
language plpgsql volatile
as $$
declare
    v_variables constant jsonb := jsonb_build_object('queue', queue.name);
    v_job_types text[];
begin
    if lane_ids is null or not exists (
        select from pgbaton.worker as w
        where not pgbaton._is_silent(w.heartbeat_at, at)
            and jsonb_path_exists(w.subscriptions, '$[*] ? (@.queue == $queue).max_wait', v_variables)
    ) then
        return;
    end if;
    v_job_types := array(select distinct l.job_type from pgbaton.lane as l where l.id = any (lane_ids));
    return query
    with entries as (
        select distinct w.tags, e.*
        from pgbaton.worker as w
        cross join lateral jsonb_to_recordset(w.subscriptions) as e (
            queue text, job_type text, "except" text[], min_jobs integer, jobs_per_key integer, max_wait interval
        )
        where not pgbaton._is_silent(w.heartbeat_at, at)
            and (w.queue_ids = '{}' or (_listed_lanes.queue).id = any (w.queue_ids))
            and coalesce(e.queue = (_listed_lanes.queue).name, true)
    ), waits as materialized (
        select e.tags, t.job_types, case when e.max_wait is not null then nullif(pgbaton._list_wait(
            _listed_lanes.queue, t.job_types, e.tags, e.min_jobs, coalesce(e.jobs_per_key, 1), e.max_wait
        ), '0') end as wait
        from entries as e
        cross join lateral (
            select case
                when e.job_type is not null then array[e.job_type]
                else array(select unnest(v_job_types) except select unnest(e.except))
            end
        ) as t (job_types)
    )
    select l.id, pgbaton._add_interval(at, min(w.wait))
    from pgbaton.lane as l
    inner join (select n.tags, n.wait, unnest(n.job_types) as job_type from waits as n) as w
        on w.job_type = l.job_type and w.tags <@ l.tags
    where l.id = any (lane_ids)
    group by l.id
    having count(w.wait) = count(*);
end;
$$;
