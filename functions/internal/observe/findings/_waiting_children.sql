-- Witnesses for _find_waits: jobs that wait for a parent that did not complete, or in a cycle. It is an alert if they
-- hold a key, so 1,000 holders of each FIFO queue are examined, whatever waits in other queues.
create or replace function pgbaton._waiting_children(queue_ids integer[])
returns table (
    queue_id integer, hold text, job_id bigint, since timestamptz, until timestamptz, is_alert boolean, subject jsonb
)
language plpgsql volatile
as $$
begin
    if not pgbaton._has_dependencies_or_limits() then
        return;
    end if;
    return query
    with children as materialized (
        select c.id, case
            -- blocked_at stays set when the parent is retried.
            when exists (
                select from pgbaton.job_wait as w
                where w.child_id = c.id and case when w.blocked_at is not null then exists (
                    select from pgbaton.job_edge as e
                    where e.child_id = w.child_id and e.ordinal between w.no * 16 and w.ordinal
                        and pgbaton._parent_status(e.parent_id, w.on_failed) = 'blocked'
                ) end
                offset 0
            ) then 'dependency'
            when pgbaton._is_on_cycle(c.id) then 'cycle'
        end as hold
        from (
            (
                select w.child_id from pgbaton.job_wait as w
                where w.blocked_at is not null and (queue_ids is null or w.queue_id = any (queue_ids))
                order by w.blocked_at
                limit 1000
            )
            union
            -- A cycle never resolves, so it eventually is among the oldest waits.
            (
                select w.child_id from pgbaton.job_wait as w
                where w.level = 0 and (queue_ids is null or w.queue_id = any (queue_ids))
                order by w.child_id
                limit 1000
            )
            union
            select s.lo from pgbaton.queue as q
            cross join lateral (
                select n.lo from only pgbaton.span as n
                where n.queue_id = q.id and n.state = 'pending' and pgbaton._due_minute(n.run_at) = 'infinity'
                    and n.run_at is not null and not n.ready and n.lease_until is null
                order by least(n.lane_id, 0), n.run_at
                limit 1000
            ) as s
            where q.policy = 'fifo' and (queue_ids is null or q.id = any (queue_ids))
        ) as c (id)
    )
    select
        s.queue_id, c.hold, c.id, null::timestamptz, null::timestamptz, s.held_key is not null,
        jsonb_build_object('singleton_key', s.held_key)
    from children as c
    cross join lateral pgbaton._live_span(c.id) as s
    where c.hold is not null and s.lo is not null;
end;
$$;
