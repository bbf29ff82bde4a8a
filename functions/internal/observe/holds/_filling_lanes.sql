-- Those of these lanes whose claimable jobs stay unclaimed while a list fills: every live worker that takes them names
-- a max_wait in its heartbeats, and _list_wait has time left. until: when the first of those waits ends.
create or replace function pgbaton._filling_lanes(lane_ids integer[], at timestamptz)
returns table (lane_id integer, until timestamptz)
language plpgsql volatile
as $$
begin
    if lane_ids = '{}' then
        return;
    end if;
    perform from (select p.subscriptions from pgbaton._worker_pools(at) as p offset 0) as w
    where w.subscriptions @? '$[*].max_wait'
    limit 1;
    if not found then
        return;
    end if;
    return query
    with entries as materialized (
        select distinct p.tags, p.queue_ids, n.* from pgbaton._worker_pools(at) as p
        cross join lateral jsonb_to_recordset(p.subscriptions) as n (
            queue text, job_type text, "except" text[], min_jobs integer, jobs_per_key integer, max_wait interval
        )
    ), lists as materialized (
        select
            l.queue_id, e.tags, e.job_type, e.except, e.min_jobs, e.jobs_per_key, e.max_wait, array_agg(i.id) as ids
        from pgbaton._lane_kinds(lane_ids, array(select distinct unnest(n.tags) from entries as n)) as l
        cross join lateral pgbaton._subscription_pairs(l.queue_id, l.job_type) as k
        inner join entries as e on array[e.queue, e.job_type] = k.pair
        cross join lateral unnest(l.ids) as i (id)
        where case when e.queue_ids = '{}' or l.queue_id = any (e.queue_ids) then
            e.tags <@ l.tags and (l.job_type = any (e.except)) is not true
        end
        group by l.queue_id, e.tags, e.job_type, e.except, e.min_jobs, e.jobs_per_key, e.max_wait
    ), lanes as materialized (
        -- So that not every list reads all lanes of its queue.
        select f.queue_id, f.tags, l.job_type, array_agg(l) as lanes
        from (select distinct n.queue_id, n.tags from lists as n where n.max_wait is not null) as f
        cross join lateral unnest(pgbaton._filter_lanes(array[f.queue_id], null, null, f.tags)) as l
        group by f.queue_id, f.tags, l.job_type
    ), waits as materialized (
        select e.ids, case when e.max_wait is not null then nullif(pgbaton._list_wait(
            (select q from pgbaton.queue as q where q.id = e.queue_id),
            case when e.job_type is not null then array[e.job_type] else array(
                select n.job_type from pgbaton.lane as n where n.queue_id = e.queue_id and n.tenant = ''
                except
                select unnest(e.except)
            ) end,
            e.tags, e.min_jobs, coalesce(e.jobs_per_key, 1), e.max_wait, l.lanes
        ), '0') end as wait
        -- A full join is never a nested loop, however few rows the planner expects.
        from lists as e full join lanes as l using (queue_id, tags, job_type)
    )
    select i.id, pgbaton._add_interval(at, min(w.wait))
    from waits as w
    cross join lateral unnest(w.ids) as i (id)
    group by i.id
    having count(w.wait) = count(*);
end;
$$;
