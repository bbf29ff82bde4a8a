-- How many jobs of a queue could start now if there were enough workers, up to most.
create or replace function pgbaton._startable_jobs(queue pgbaton.queue, most integer)
returns bigint
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_room bigint;
    v_heads pgbaton.lanes;
    v_tenant record;
    v_free bigint;
    v_jobs bigint := 0;
begin
    select least(min(a.free), most) into v_room from pgbaton._allowances(queue.id, '', v_now) as a;
    if queue.is_paused or v_room = 0 then
        return 0;
    end if;
    v_heads := pgbaton._queue_lane_heads(queue.id, queue.policy, null);
    for v_tenant in
        select
            l.tenant, array_agg(f.lane_id) filter (where f.head is not null) as lane_ids,
            array_agg(f.head) filter (where f.head is not null) as heads, coalesce(sum(f.due), 0) as due
        from (
            select h.lane_id, h.head, null::bigint as due
            from unnest(v_heads.lane_ids, v_heads.heads) as h (lane_id, head)
            union all
            -- Due jobs become claimable only in the next claim or maintenance.
            select s.lane_id, null, s.hi - s.lo + 1
            from pgbaton._delayed_spans(queue.id, '{pending,retry,unknown_retry}', most) as s
            where case when s.run_at <= v_now then
                (select t.status = 'ready' from pgbaton._span_status(s, v_now, 'infinity') as t)
                and (s.held_key is null or (pgbaton._key_rate(queue.id, s.held_key)).until is null)
            end
        ) as f
        cross join lateral (select n.tenant from pgbaton.lane as n where n.id = f.lane_id offset 0) as l
        group by l.tenant
    loop
        select least(min(a.free), v_room - v_jobs) into v_free
        from pgbaton._allowances(queue.id, v_tenant.tenant, v_now) as a
        where v_tenant.tenant <> '';
        v_jobs := v_jobs + least(v_free, v_tenant.due + (
            select coalesce(sum(c.jobs), 0) from (
                select s.jobs from unnest(v_tenant.lane_ids, v_tenant.heads) as h (lane_id, head)
                cross join lateral (
                    select n.hi - n.lo + 1 as jobs from pgbaton.claimable_span as n
                    where n.lane_id = h.lane_id and n.position >= h.head and case
                        when n.held_key is null or not queue.is_limited then true
                        else (pgbaton._key_rate(queue.id, n.held_key)).until is null
                    end
                    limit v_free
                ) as s
                limit v_free
            ) as c
        ));
        exit when v_jobs >= v_room;
    end loop;
    return v_jobs;
end;
$$;
