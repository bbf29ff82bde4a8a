-- Findings on the timed pauses that last longer than from before to at and hold a claimable job, of the 100 that
-- end last. Also the paused queues whose jobs no worker would take, and the queues that a change has stopped.
-- queue_ids: null for all queues.
create or replace function pgbaton._find_pauses(at timestamptz, before timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
declare
    v_event_floor constant bigint := pgbaton._event_floor();
begin
    return query
    with paused as materialized (
        select q as queue, p.tenant, p.ends_at, l.lane_id
        from (
            select distinct n.queue_id, n.tenant, n.ends_at from pgbaton.timed_pause as n
            cross join lateral pgbaton._paused_until(n.queue_id, n.tenant, at) as e
            where n.ends_at > at and n.paused_at < n.ends_at and n.ends_at = e.ends_at
                and n.ends_at - n.paused_at > at - before and (queue_ids is null or n.queue_id = any (queue_ids))
            order by n.ends_at desc, n.queue_id, n.tenant
            limit 100
        ) as p
        cross join lateral (select n from pgbaton.queue as n where n.id = p.queue_id offset 0) as u (q)
        cross join lateral (
            select i.id as lane_id
            from unnest(pgbaton._pause_lanes(p.queue_id, p.tenant)) as i (id)
            cross join lateral pgbaton._tenant_lane_head(i.id, v_event_floor) as h
            where h.head is not null
            limit 1
        ) as l
        limit 5
    )
    select z.*
    from paused as f
    cross join lateral pgbaton._pausing_job(f.queue, f.tenant) as j (job_id)
    left join pgbaton._worker_holds(array(select n.lane_id from paused as n), null, at) as w on w.lane_id = f.lane_id
    cross join lateral pgbaton._finding(
        'timed pause', (f.queue).name, null,
        format(
            '%s %s is paused for another %s', coalesce('Tenant ' || pgbaton._quoted(nullif(f.tenant, ''))
            || ' of queue', 'Queue'), pgbaton._quoted((f.queue).name), pgbaton._duration_text(f.ends_at - at)
        ),
        jsonb_build_object('tenant', nullif(f.tenant, ''), 'job_id', j.job_id),
        concat_ws(' ', pgbaton._why_own_limits((f.queue).id, f.tenant), (
            select 'After the pause, ' || k.advice from pgbaton._hold_kinds() as k
            where k.lacks_worker and k.hold = w.hold
        )),
        'End the pause if its reason is gone.', case when f.tenant = '' then 'resume_queue' else 'resume_tenant' end,
        jsonb_strip_nulls(jsonb_build_object('queue', (f.queue).name, 'tenant', nullif(f.tenant, ''))),
        pgbaton._last_message(j.job_id), 'Job ' || j.job_id || ' asked for the pause.'
    ) as z
    order by f.ends_at desc, (f.queue).id, f.tenant;

    return query
    select z.*
    from (
        select h.queue, h.hold, min(h.subject) as subject
        from pgbaton._holds_of_waiting_lanes(array(
            select w.lane_id from pgbaton._waits_of_lanes(array(
                select n.id from pgbaton.queue as n where n.is_paused and (queue_ids is null or n.id = any (queue_ids))
            ), at, 'infinity') as w
            where w.list_until is null
            order by w.since
        ), at) as h
        group by h.queue, h.hold
    ) as h
    inner join pgbaton._hold_kinds() as k on k.hold = h.hold and k.lacks_worker
    cross join lateral pgbaton._finding(
        'no worker', h.queue, null,
        format('No worker would take the jobs of the paused %s', pgbaton._subject_text(h.queue)),
        jsonb_build_object('hold', h.hold), format('In %s, %s', h.subject, k.advice),
        'Start one before you resume the queue.', 'list_workers', severity => 'info', is_alert => false
    ) as z
    order by h.queue, h.hold
    limit 5;

    return query
    select z.*
    from pgbaton.queue as q
    cross join lateral pgbaton._why_queue_changes(q) as c (cause)
    cross join lateral pgbaton._finding(
        'queue change', q.name, null,
        format('No job of %s starts while a session changes the queue', pgbaton._subject_text(q.name)),
        advice => 'End the open transaction that makes or holds up the change.', cause => 'The ' || c.cause
    ) as z
    where (queue_ids is null or q.id = any (queue_ids)) and c.cause is not null
    order by q.name
    limit 5;
end;
$$;
