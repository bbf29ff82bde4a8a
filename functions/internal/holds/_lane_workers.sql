-- What the heartbeats of the live workers say about these lanes; one row for the lanes of which they say the same.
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
    ), alike as (
        select jsonb_agg(l.ids) as ids, v.takes, v.hold
        from subscribed as l
        cross join lateral (
            select
                array_agg(p.takes order by p.pool) as takes,
                case
                    when bool_or(p.takes) then 'idle workers'
                    when bool_or(p.is_allowed and p.takes is null) then 'next claim'
                    when bool_or(p.is_allowed) is not true then 'no worker'
                    when bool_or(p.is_allowed and p.subscribes is not false) then 'other tags'
                    else 'other jobs'
                end as hold
            from (
                select n.pool, s.*, case when s.is_allowed then s.subscribes and n.tags <@ l.tags end as takes
                from pools as n
                cross join lateral (
                    select
                        n.queue_ids = '{}' or l.queue_id = any (n.queue_ids),
                        case when n.has_subscriptions then coalesce(l.pools @> n.pool, false) end
                ) as s (is_allowed, subscribes)
                offset 0
            ) as p
        ) as v
        group by v.takes, v.hold
    )
    select array(select jsonb_path_query(a.ids, '$[*][*]')::integer), (
        -- Of a name that several roles use, the last value counts.
        select coalesce(jsonb_object_agg(w.id, a.takes[w.pool] order by a.takes[w.pool]), '{}')
        from (select p.pool, unnest(p.worker_ids) as id from pools as p where a.takes[p.pool] is not null) as w
    ), a.hold
    from alike as a;
end;
$$;
