-- What the heartbeats of the live workers say about these lanes; one row for the lanes of which they say the same.
-- takers: by worker, whether it takes the lanes. It leaves out those that may not work on the queue, and those that
-- have the tags but name no subscriptions. hold: why the lanes wait, if nothing else is known of the workers.
create or replace function pgbaton._lane_workers(lane_ids integer[], at timestamptz)
returns table (ids integer[], takers jsonb, hold text)
language plpgsql stable
as $$
begin
    return query
    with pools as materialized (select p.* from pgbaton._worker_pools(at) as p),
    subscribed as (
        select
            l.id, l.queue_id, l.tags,
            array_agg(e.pool order by e.pool) filter (where e.pool is not null) as pools
        from pgbaton._subscribable_lanes(lane_ids) as l
        left join (
            select p.pool, array[n.queue, n.job_type] as pair, n.except from pools as p
            cross join lateral jsonb_to_recordset(p.subscriptions) as n (queue text, job_type text, "except" text[])
        ) as e on e.pair = l.pair and (l.job_type = any (e.except)) is not true
        group by l.id, l.queue_id, l.tags
    ), alike as (
        select array_agg(l.id) as ids, v.takes, v.hold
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
                    select n.queue_ids = '{}' or l.queue_id = any (n.queue_ids), case
                        when n.subscriptions is not null
                            then coalesce(l.pools[width_bucket(n.pool, l.pools)] = n.pool, false)
                    end
                ) as s (is_allowed, subscribes)
            ) as p
        ) as v
        group by v.takes, v.hold
    )
    select a.ids, (
        -- Of a name that several roles use, the last value counts.
        select coalesce(jsonb_object_agg(w.id, a.takes[w.pool] order by a.takes[w.pool]), '{}')
        from (select p.pool, unnest(p.worker_ids) as id from pools as p where a.takes[p.pool] is not null) as w
    ), a.hold
    from alike as a;
end;
$$;
