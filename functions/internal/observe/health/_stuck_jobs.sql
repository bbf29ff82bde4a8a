-- Lists what only an operator can resolve in these queues (null for all). The causes are those of _stuck_causes
-- (failed, paused queue, paused key) and two from dependencies: blocked (by a parent that did not complete) and cycle.
-- Any other live job either needs only time and a worker, or has one of these among its transitive _blockers_of.
-- Each cause has its own query with a bound, so that health() need not read every live span. _causes_stuck has the
-- advice for each cause.
create or replace function pgbaton._stuck_jobs(queue_ids integer[])
returns table (cause text, queue_id integer, job_id bigint, holds_key boolean)
language plpgsql volatile
as $$
begin
    return query
    select 'failed', q.id, s.lo, s.held_key is not null
    from pgbaton.queue as q
    cross join lateral (
        select n.lo, n.held_key from only pgbaton.span as n
        where n.queue_id = q.id and n.state = 'failed' and not n.ready and n.run_at is null
        limit 10000
    ) as s
    where queue_ids is null or q.id = any (queue_ids);

    if pgbaton._has_dependencies_or_limits() then
        return query
        select c.cause, s.queue_id, c.child_id, s.held_key is not null
        from (
            (
                select 'blocked' as cause, w.child_id from pgbaton.job_wait as w
                where w.blocked_at is not null and (queue_ids is null or w.queue_id = any (queue_ids))
                    -- blocked_at stays set when the parent is retried.
                    and exists (
                        select from pgbaton.job_edge as e
                        where e.child_id = w.child_id and e.ordinal between w.no * 16 and w.ordinal
                            and pgbaton._parent_status(e.parent_id, w.on_failed) = 'blocked'
                        offset 0
                    )
                order by w.blocked_at
                limit 1000
            )
            union
            -- A cycle never resolves, so it eventually is among the oldest waits.
            select 'cycle', w.child_id
            from (
                select n.child_id from pgbaton.job_wait as n
                where n.level = 0 and (queue_ids is null or n.queue_id = any (queue_ids))
                order by n.child_id
                limit 1000
            ) as w
            where pgbaton._is_on_cycle(w.child_id)
        ) as c
        cross join lateral pgbaton._live_span(c.child_id) as s
        where s.lo is not null;
    end if;

    return query
    select 'paused queue', q.id, null::bigint, false from pgbaton.queue as q
    where case
        when q.is_paused and (queue_ids is null or q.id = any (queue_ids))
            then exists (select from pgbaton._first_ready_jobs(q))
    end;

    return query
    select 'paused key', k.queue_id, s.lo, true
    from pgbaton.paused_key as k
    cross join lateral (
        select n.lo from pgbaton._key_holders(k.queue_id, k.singleton_key) as n
        where case when n.state in ('pending', 'retry', 'unknown_retry') then true else (
            -- The holder has failed or is running, so the pause holds only the jobs behind it.
            select true from only pgbaton.span as w
            where w.queue_id = k.queue_id and w.singleton_key = k.singleton_key and w.state = 'waiting'
            order by w.key_position
            limit 1
        ) end
        offset 0
    ) as s
    where queue_ids is null or k.queue_id = any (queue_ids)
    limit 1000;
end;
$$;
