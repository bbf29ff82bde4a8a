-- Leaves an event for each of these finished or failed jobs that other jobs wait for. The next claim releases the
-- children, so a call that finishes a job never locks or waits for them. Call it in a later statement than the one that
-- finished the jobs, so that its snapshot includes children that were added meanwhile.
create or replace function pgbaton._notify_dependents(spans pgbaton.span[], are_completed boolean)
returns void
language plpgsql volatile
as $$
declare
    v_queue_ids integer[];
    v_parent_ids bigint[];
begin
    if not pgbaton._is_read_committed() then
        -- This snapshot misses children that were added since, so every job gets an event.
        select array_agg(s.queue_id), array_agg(g.id) into v_queue_ids, v_parent_ids
        from unnest(spans) as s
        cross join lateral generate_series(s.lo, s.hi) as g (id);
        perform pgbaton._wake_queues(null);  -- the children may be in any queue
    elsif cardinality(spans) = 1 and not (case
        when are_completed then exists (
            select from pgbaton.job_wait as n where n.parent_id >= spans[1].lo and n.parent_id <= spans[1].hi
        )
        else exists (
            select from pgbaton.job_edge as e where e.parent_id >= spans[1].lo and e.parent_id <= spans[1].hi
        )
    end) then
        return;  -- the common case, at the cost of one index probe
    elsif are_completed then
        select array_agg(w.queue_id), array_agg(w.parent_id) into v_queue_ids, v_parent_ids
        from unnest(spans) as s
        cross join lateral generate_series(s.lo, s.hi) as g (id)
        cross join lateral (
            select n.queue_id, n.parent_id from pgbaton.job_wait as n where n.parent_id = g.id limit 1
        ) as w
        where exists (select from pgbaton.job_wait as n where n.parent_id >= s.lo and n.parent_id <= s.hi offset 0);
    else
        -- A failure also concerns children that currently watch another of their parents.
        select array_agg(w.queue_id), array_agg(w.parent_id) into v_queue_ids, v_parent_ids
        from unnest(spans) as s
        cross join lateral generate_series(s.lo, s.hi) as g (id)
        cross join lateral (
            select n.queue_id, e.parent_id from pgbaton.job_edge as e
            cross join lateral (
                select k.queue_id from pgbaton.job_wait as k
                where k.child_id = e.child_id and k.level = 0 and k.no = e.ordinal / 16
                offset 0
            ) as n
            where e.parent_id = g.id
            limit 1
        ) as w;
    end if;
    perform pgbaton._add_parent_events(v_queue_ids, v_parent_ids);
    -- No claim follows an operator's call, and a cascade may begin in a queue without workers.
    if not are_completed and v_queue_ids is not null and pgbaton._is_read_committed() then
        perform pgbaton._wake_queues(null, 1);
    end if;
end;
$$;
