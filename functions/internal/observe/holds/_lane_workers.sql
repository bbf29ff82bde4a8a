-- What the heartbeats of the live workers say about these lanes; lanes with the same subscribers share a row.
-- takers: by worker, whether it takes the lanes. It leaves out those that may not work on the queue, and those that
-- have the tags but name no subscriptions. hold: why the lanes wait, if nothing else is known of the workers.
create or replace function pgbaton._lane_workers(lane_ids integer[], at timestamptz)
returns table (ids integer[], takers jsonb, hold text)
language plpgsql stable
as $$
begin
    return query
    with heartbeats as materialized (select p.* from pgbaton._worker_pools(at) as p),
    pools as materialized (  -- small enough to be read for each lane
        select h.pool, h.worker_ids, h.tags, h.queue_ids, h.subscriptions is not null as has_subscriptions
        from heartbeats as h
    ), subscribed as (
        select l.ids, l.queue_id, l.tags, range_agg(e.pools) as pools
        from pgbaton._lane_kinds(lane_ids, array(select distinct unnest(p.tags) from pools as p)) as l
        cross join lateral pgbaton._subscription_pairs(l.queue_id, l.job_type) as k
        left join (
            select array[n.queue, n.job_type] as pair, n.except, range_agg(int4range(p.pool, p.pool + 1)) as pools
            from heartbeats as p
            cross join lateral jsonb_to_recordset(p.subscriptions) as n (queue text, job_type text, "except" text[])
            group by n.queue, n.job_type, n.except
        ) as e on e.pair = k.pair and (l.job_type = any (e.except)) is not true
        group by l.ids, l.queue_id, l.tags
    ), alike as materialized (
        -- The queue matters further only if some worker is restricted to queues.
        select
            jsonb_agg(l.ids) as ids, l.tags, l.pools,
            case when exists (select from pools as p where p.queue_ids <> '{}') then l.queue_id else 0 end as queue_id
        from subscribed as l
        group by 2, 3, 4
    ), unsubscribed as materialized (
        -- What holds for lanes to which no worker subscribes.
        select l.queue_id, l.tags, u.*
        from (select distinct a.queue_id, a.tags from alike as a) as l
        cross join lateral (
            select
                jsonb_object_agg(w.id, false) filter (where p.has_subscriptions or not p.tags <@ l.tags) as takers,
                count(*) > 0 as has_worker, bool_or(not p.has_subscriptions) as has_unknown,
                bool_or(not p.has_subscriptions and p.tags <@ l.tags) as may_subscribe
            from pools as p
            cross join lateral unnest(p.worker_ids) as w (id)
            where p.queue_ids = '{}' or l.queue_id = any (p.queue_ids)
        ) as u
    )
    select
        array(select jsonb_path_query(l.ids, '$[*][*]')::integer), coalesce(u.takers, '{}') || coalesce(s.takers, '{}'),
        case
            when s.takers is not null then 'idle workers'
            when u.may_subscribe then 'next claim'
            when not u.has_worker then 'no worker'
            when u.has_unknown or s.has_type then 'other tags'
            else 'other jobs'
        end
    from alike as l
    inner join unsubscribed as u on u.queue_id = l.queue_id and u.tags = l.tags
    cross join lateral (
        select jsonb_object_agg(w.id, true) filter (where p.tags <@ l.tags) as takers, count(*) > 0 as has_type
        from pools as p
        cross join lateral unnest(p.worker_ids) as w (id)
        where l.pools @> p.pool and (p.queue_ids = '{}' or l.queue_id = any (p.queue_ids))
    ) as s;
end;
$$;
