-- How many jobs, up to wanted, a claim may take beyond batch_size: at most a third of the remaining backlog, so that
-- other workers find work, and none if that is less than both wanted and ten.
-- queue_ids: the queues whose jobs may wait in a worker. They have no limits, which a waiting job would use up, no
-- policy that counts states, and at least 3 attempts.
create or replace function pgbaton._prefetch_allowance(
    queues text[], job_types text[], types_by_queue jsonb, tags text[], batch_size integer, wanted integer,
    out jobs integer, out queue_ids integer[]
)
language plpgsql volatile
as $$
declare
    v_queues constant record := pgbaton._queues_to_claim(queues);
    v_enough constant integer := batch_size + 3 * wanted;
    v_lanes pgbaton.lanes;
begin
    jobs := 0;
    select array_agg(q.id) into queue_ids
    from pgbaton.queue as q
    where q.id = any (v_queues.ids)
        and (q.policy in ('standard', 'fifo') and not q.is_limited and (q.max_attempts < 3) is not true) is true;
    if queue_ids is null then
        return;
    end if;
    v_lanes := pgbaton._lane_starts(
        queue_ids, v_queues.plain_ids, job_types, tags, pgbaton._event_floor(), types_by_queue
    );
    select least(wanted, (coalesce(sum(c.size), 0) - batch_size) / 3) into jobs
    from (
        select (s.hi - s.lo + 1)::integer as size
        from unnest(v_lanes.lane_ids, v_lanes.starts) as l (id, start)
        cross join lateral (
            select n.lo, n.hi from pgbaton.claimable_span as n
            where n.lane_id = l.id and n.position >= l.start
            offset 0
        ) as s
        limit v_enough
    ) as c;
    if jobs < least(wanted, 10) then
        jobs := 0;
    end if;
end;
$$;
