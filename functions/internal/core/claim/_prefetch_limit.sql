-- How many jobs, up to wanted, a claim may take beyond batch_size: at most a third of the remaining backlog, so that
-- other workers find work, and none if that is less than both wanted and ten.
-- queue_ids: the queues whose jobs may wait in a worker. They have no policy that counts states, at least 3 attempts,
-- and no limit that a waiting job would keep from others.
create or replace function pgbaton._prefetch_limit(
    filter pgbaton.worker_filter, batch_size integer, wanted integer, out jobs integer, out queue_ids integer[]
)
language plpgsql volatile
as $$
declare
    v_queues constant record := pgbaton._queues_to_claim(filter.queue_names);
    v_enough integer;
    v_lanes pgbaton.lanes;
    v_in_rings bigint := 0;
begin
    jobs := 0;
    select array_agg(q.id) into queue_ids
    from pgbaton.queue as q
    where q.id = any (v_queues.ids) and (q.policy in ('standard', 'fifo') and (q.max_attempts < 3) is not true) is true;
    if queue_ids is not null and v_queues.limited_ids is not null then
        select w.wanted, w.queue_ids into wanted, queue_ids
        from pgbaton._prefetch_within_limits(
            v_queues.limited_ids, v_queues.plain_ids, filter, batch_size, wanted, queue_ids
        ) as w;
    end if;
    if queue_ids is null then
        return;
    end if;
    v_enough := batch_size + 3 * wanted;
    v_lanes := pgbaton._scan_starts(queue_ids, v_queues.plain_ids, pgbaton._event_floor(), filter);
    if pgbaton._has_tenant_lanes(v_lanes.lane_ids) then
        v_in_rings := pgbaton._jobs_in_rings(v_lanes.lane_ids, filter.tags, v_enough);
    end if;
    select least(wanted, (coalesce(sum(c.size), 0) + v_in_rings - batch_size) / 3) into jobs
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
