-- Extends newly leased FIFO jobs on their first attempt to key batches, and returns the reserved spans. Every job
-- counts against the rates of its queue and key; a batch takes one slot of max_running. It stays within a tenant,
-- and there is none if that has a rate.
create or replace function pgbaton._build_key_batches(
    spans pgbaton.span[], filter pgbaton.worker_filter, per_key integer
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_queue pgbaton.queue;
    v_group record;
    v_total bigint;
    v_permits pgbaton.permit[];
    v_new pgbaton.span[];
    v_reserved pgbaton.span[];
begin
    for v_group in
        select h.queue_id, case
            when pgbaton._is_common_lane(h.lane_id) then ''
            else (select l.tenant from pgbaton.lane as l where l.id = h.lane_id)
        end as tenant, array_agg(h::pgbaton.span) as holders
        from unnest(spans) as h
        where h.held_key is not null and h.policy is null and h.attempt = 1 and exists (
            select from only pgbaton.span as s
            where s.queue_id = h.queue_id and s.singleton_key = h.held_key and s.state = 'waiting'
                and s.key_position > h.key_position
            offset 0
        )
        group by 1, 2
    loop
        select q.* into v_queue from pgbaton.queue as q where q.id = v_group.queue_id;
        if v_group.tenant <> '' and v_queue.is_limited then
            continue when exists (
                select from pgbaton._tenant_limit(v_queue.id, v_group.tenant) as m where m.rate_count is not null
            );
        end if;
        v_total := least(cardinality(v_group.holders)::bigint * per_key, 100000);
        if v_queue.is_limited then
            select a.permits, a.admitted into v_permits, v_total
            from pgbaton._queues_with_capacity(array[v_queue.id], array[v_queue.id], v_total + 1) as o,
                pgbaton._acquire_permits(v_queue.id, v_total, 0, o.free, v_total + 1, null, '{rate,burst}') as a;
        end if;
        v_new := pgbaton._reserve_jobs(v_queue, v_group.holders, array(
            select l.id from pgbaton.lane as l
            where l.queue_id = v_queue.id and l.tenant = v_group.tenant and pgbaton._lane_matches(
                l.queue_id, l.job_type, l.tags, filter.job_types, filter.types_by_queue, filter.tags
            )
        ), per_key, v_total);
        if v_queue.is_limited then
            perform pgbaton._consume_permits(v_permits, v_new, null, spans[1].lease_token, spans[1].claimed_at);
            perform pgbaton._record_key_starts(v_new, spans[1].claimed_at, array[v_queue.id]);
        end if;
        v_reserved := v_reserved || v_new;
    end loop;
    return v_reserved;
end;
$$;
