-- Locks spans that are due from due_from to at: a share of max_spans for each tenant's lane, and for each queue's jobs
-- without a tenant. Skips locked spans. served_id: the tenant's lane (negative) or the queue that needs no share.
-- It steps through the minutes of each queue and state, and within each minute through the lanes that have a due span,
-- so later jobs cost nothing. The session's next call goes on after the first max_spans steps. Beyond those, each queue
-- still gets a few, so that it does not wait for the many tenants of another.
create or replace function pgbaton._share_due_spans(
    served_id integer, due_from timestamptz, at timestamptz, max_spans integer
)
returns table (lo bigint, queue_id integer)
language plpgsql volatile
rows 10
as $$
declare
    -- The queue, state, minute and lane of the last step. A session can set this to any value.
    v_place constant bigint[] := coalesce(
        substring(current_setting('pgbaton.due_place', true), '^[{](?:[0-9]{1,10},){3}-?[0-9]{1,9}[}]$'), '{0,0,0,0}'
    )::bigint[];
    v_next_place bigint[];
    v_scan record;
    v_minute timestamptz;
    v_lane_id integer;
    v_steps integer := 0;
    v_queue_ids integer[];
    v_states pgbaton.job_state[];
    v_minutes timestamptz[];
    v_lane_ids integer[];
begin
    for v_scan in
        select q.id, q.has_tenants, t.state, t.no, count(*) over () as scans from pgbaton.queue as q
        cross join unnest(array['pending', 'retry', 'unknown_retry']::pgbaton.job_state[])
            with ordinality as t (state, no)
        where exists (
            select from only pgbaton.span as s
            where s.queue_id = q.id and s.state = t.state and not s.ready and s.lease_until is null
                and pgbaton._due_minute(s.run_at) between pgbaton._due_minute(due_from) and at
                and s.run_at between due_from and at
            offset 0
        )
        order by (q.id, t.no) < (v_place[1], v_place[2]), q.id, t.no
        limit max_spans + 1
    loop
        v_minute := pgbaton._due_minute(due_from);
        v_lane_id := -2147483648;
        if (v_scan.id, v_scan.no) = (v_place[1], v_place[2]) and v_scan.has_tenants
            and to_timestamp(v_place[3]) >= v_minute
        then
            v_minute := to_timestamp(v_place[3]);
            v_lane_id := v_place[4];
        end if;
        for v_step in 1 .. greatest(max_spans - v_steps, max_spans / v_scan.scans, 1) loop
            select pgbaton._due_minute(s.run_at), least(s.lane_id, 0) into v_minute, v_lane_id
            from only pgbaton.span as s
            where s.queue_id = v_scan.id and s.state = v_scan.state and not s.ready and s.lease_until is null
                and (pgbaton._due_minute(s.run_at), least(s.lane_id, 0)) > (v_minute, v_lane_id)
                and pgbaton._due_minute(s.run_at) <= at and s.run_at between due_from and at
            order by 1, 2
            limit 1;
            exit when not found;
            v_steps := v_steps + 1;
            if coalesce(nullif(v_lane_id, 0), v_scan.id) <> served_id then
                v_queue_ids := v_queue_ids || v_scan.id;
                v_states := v_states || v_scan.state;
                v_minutes := v_minutes || v_minute;
                v_lane_ids := v_lane_ids || v_lane_id;
            end if;
            exit when not v_scan.has_tenants;
        end loop;
        if v_steps >= max_spans and v_next_place is null then
            v_next_place := array[v_scan.id, v_scan.no, extract(epoch from greatest(v_minute, 'epoch')), v_lane_id];
        end if;
    end loop;
    perform set_config('pgbaton.due_place', coalesce(v_next_place::text, ''), false);
    return query
    with others as materialized (
        select
            u.queue_id, case when pgbaton._is_tenant_lane(u.lane_id) then u.state end as state, u.lane_id,
            min(u.due_minute) as due_minute
        from unnest(v_queue_ids, v_states, v_lane_ids, v_minutes) as u (queue_id, state, lane_id, due_minute)
        group by 1, 2, 3
    ), shares as materialized (
        select o.*, greatest(1, max_spans / least(
            count(*) over (),
            count(*) over (partition by o.queue_id) * (select count(distinct q.queue_id) from others as q)
        ))::integer as spans
        from others as o
    )
    select n.lo, o.queue_id from shares as o
    cross join lateral pgbaton._lock_due_of_queue(o.queue_id, due_from, at, o.spans) as n (lo)
    where o.lane_id = 0
    union all
    select n.lo, n.queue_id from shares as o
    cross join lateral (
        select s.lo, s.queue_id from only pgbaton.span as s
        where s.queue_id = o.queue_id and s.state = o.state and not s.ready and s.lease_until is null
            and pgbaton._due_minute(s.run_at) = o.due_minute and least(s.lane_id, 0) = o.lane_id
            and s.run_at between due_from and at
        order by s.run_at
        limit o.spans
        for update skip locked
    ) as n
    where pgbaton._is_tenant_lane(o.lane_id);
end;
$$;
