-- The tenants (empty: whole queues) that snoozes have paused repeatedly since before the given time, and since when
-- that has held up other jobs without any job completing. Examines the 100 oldest of each queue.
create or replace function pgbaton._snoozed_tenants(at timestamptz, before timestamptz, queue_ids integer[])
returns table (queue_id integer, tenant text, since timestamptz)
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
    v_pauses pgbaton.timed_pause[];
    v_pause pgbaton.timed_pause;
    v_retries jsonb;  -- by lane, its first two spans
    v_lane_ids integer[];
    v_completed_at timestamptz;
    v_second_since timestamptz;
begin
    v_pauses := array(
        select o.pause
        from (
            select
                row(p.*)::pgbaton.timed_pause as pause,
                row_number() over (partition by p.queue_id order by p.snoozed_since) as place
            from (
                select distinct on (n.queue_id, n.tenant) n.* from pgbaton.timed_pause as n
                -- Between two pauses, the next job runs until it is snoozed.
                where n.ends_at > at - interval '1 minute' and n.paused_at < n.ends_at and n.snoozed_since is not null
                    and (queue_ids is null or n.queue_id = any (queue_ids))
                order by n.queue_id, n.tenant, n.ends_at desc
            ) as p
            where p.snoozed_since < before and p.previous_at is not null
        ) as o
        where o.place <= 100
    );
    -- No index finds retries by lane, so they are read once for all tenants of a queue.
    with tenants as materialized (select p.queue_id, p.tenant from unnest(v_pauses) as p where p.tenant <> '')
    select jsonb_object_agg(g.lane_id, g.spans) into v_retries
    from (
        select r.lane_id, jsonb_agg(jsonb_build_object('lo', r.lo, 'hi', r.hi, 'run_at', r.run_at)) as spans
        from (
            select d.lane_id, d.lo, d.hi, d.run_at, row_number() over (partition by d.lane_id order by d.run_at) as rank
            from (select distinct t.queue_id from tenants as t) as q
            cross join lateral pgbaton._delayed_spans(q.queue_id, '{retry}', 10000) as d
            where (d.lane_id in (select pgbaton._tenant_lanes(t.queue_id, t.tenant) from tenants as t)) is true
        ) as r
        where r.rank <= 2
        group by r.lane_id
    ) as g;

    foreach v_pause in array v_pauses loop
        queue_id := v_pause.queue_id;
        tenant := v_pause.tenant;
        v_lane_ids := pgbaton._pause_lanes(queue_id, tenant);
        select max(h.finished_at) into v_completed_at
        from unnest(v_lane_ids) as l (id)
        cross join lateral (
            select n.finished_at from pgbaton.job_history as n
            where n.lane_id = l.id and n.finished_at > v_pause.snoozed_since and n.state = 'completed'
            order by n.finished_at desc
            limit 1
        ) as h;
        continue when v_completed_at > least(v_pause.previous_at, before);

        -- The oldest job may be the one that snoozes, so the second oldest is the first that is held up.
        select greatest(j.created_at, case when s.state = 'pending' then s.run_at end) into v_second_since
        from (
            select c.lo, c.hi, c.state, c.run_at from unnest(v_lane_ids) as l (id)
            cross join lateral pgbaton._tenant_lane_head(l.id, v_event_floor) as h
            cross join lateral (
                select n.lo, n.hi, n.state, n.run_at from pgbaton.claimable_span as n
                where n.lane_id = l.id and n.position >= h.head
                limit 2
            ) as c
            union all
            (
                select d.lo, d.hi, d.state, d.run_at
                from pgbaton._delayed_spans(v_pause.queue_id, '{retry}', 10000) as d
                where v_pause.tenant = '' and d.run_at <= v_pause.ends_at
                limit 2
            )
            union all
            select r.lo, r.hi, 'retry', r.run_at from unnest(v_lane_ids) as l (id)
            cross join lateral jsonb_to_recordset(v_retries -> l.id::text)
                as r (lo bigint, hi bigint, run_at timestamptz)
            where v_pause.tenant <> '' and r.run_at <= v_pause.ends_at
        ) as s
        cross join lateral generate_series(s.lo, least(s.hi, s.lo + 1)) as g (id)
        cross join lateral (select n.created_at from pgbaton.job as n where n.id = g.id offset 0) as j
        order by 1
        offset 1 limit 1;
        if found then
            since := greatest(v_pause.snoozed_since, v_completed_at, v_second_since);
            return next;
        end if;
    end loop;
end;
$$;
