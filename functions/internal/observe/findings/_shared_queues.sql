-- Groups these queues by the workers that they share, directly or through other queues. A worker counts for the queues
-- to which it subscribes, whose jobs it holds, or whose attempts it made in the last two hours. Queues without any are
-- left out. A queue-restricted caller learns only the subscriptions of workers that are restricted to its queues.
create or replace function pgbaton._shared_queues(
    among integer[], attempts pgbaton.attempt_sample[], at timestamptz
)
returns table (queue_ids integer[], worker_ids text[])
language plpgsql stable
as $$
declare
    v_visible constant integer[] := pgbaton._allowed_queues('monitor');
    v_ids constant jsonb := (select jsonb_object_agg(q.name, q.id) from pgbaton.queue as q where q.id = any (among));
    -- One entry for each pair of a worker and a queue. A group is the lowest queue that the pair is known to reach.
    v_workers text[];
    v_queues integer[];
    v_groups integer[];
    v_group_of jsonb;  -- by queue
    v_has_changed boolean := true;
begin
    with subscribed as materialized (
        select p.worker_ids, array(
            select distinct i.id
            from jsonb_to_recordset(p.subscriptions) as e (queue text)
            cross join lateral (
                select (v_ids ->> e.queue)::integer as id
                union all
                select unnest(among) where e.queue is null
            ) as i
            where i.id is not null and (p.queue_ids = '{}' or i.id = any (p.queue_ids))
        ) as ids
        from pgbaton._worker_pools(at) as p
        where v_visible is null or p.queue_ids && v_visible
    )
    select array_agg(e.worker_id), array_agg(e.queue_id) into v_workers, v_queues
    from (
        -- One worker of a pool links its queues, and one queue links its workers.
        select s.worker_ids[1], unnest(s.ids) from subscribed as s
        union
        select unnest(s.worker_ids), s.ids[1] from subscribed as s where s.ids <> '{}'
        union
        select s.worker_id, s.queue_id from pgbaton.held_span as s where (s.queue_id in (select unnest(among))) is true
        union
        select a.worker_id, a.queue_id from unnest(attempts) as a
        where a.worker_id is not null and a.ended_at > at - interval '2 hours'
    ) as e (worker_id, queue_id);
    v_groups := v_queues;
    while v_has_changed loop
        select
            array_agg(e.worker_id), array_agg(e.queue_id), array_agg(e.reached), bool_or(e.reached <> e.known),
            jsonb_object_agg(e.queue_id, e.reached)
        into v_workers, v_queues, v_groups, v_has_changed, v_group_of
        from (
            select n.*, min(n.of_worker) over (partition by n.known) as reached
            from (
                -- Groups merge whole and follow their lowest queue, so a long chain takes few rounds.
                select
                    u.*,
                    min(least(u.known, (v_group_of ->> u.known::text)::integer)) over (partition by u.worker_id)
                        as of_worker
                from unnest(v_workers, v_queues, v_groups) as u (worker_id, queue_id, known)
            ) as n
        ) as e;
    end loop;
    return query
    select array_agg(distinct u.queue_id), array_agg(distinct u.worker_id)
    from unnest(v_workers, v_queues, v_groups) as u (worker_id, queue_id, known)
    group by u.known
    order by u.known;
end;
$$;
