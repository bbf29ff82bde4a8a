-- Witnesses for _find_waits: jobs in paused queues and keys, under timed pauses that are longer than longest_wait, and
-- under pauses that snoozes keep renewing.
create or replace function pgbaton._lasting_pauses(at timestamptz, queue_ids integer[])
returns table (
    queue_id integer, hold text, job_id bigint, since timestamptz, until timestamptz, is_alert boolean, subject jsonb
)
language plpgsql volatile
as $$
declare
    v_before constant timestamptz := pgbaton._long_ago(at);
begin
    -- Unless the queue says how long it may wait, a pause of more than an hour may have been forgotten.
    return query
    select
        q.id, 'paused queue', j.job_id, p.since, null::timestamptz,
        (at - p.since < coalesce(pgbaton._own_longest_wait(q.id), '1 hour')) is not true, jsonb '{}'
    from (
        select n as queue, n.id, n.name from pgbaton.queue as n
        where n.is_paused and (queue_ids is null or n.id = any (queue_ids))
        offset 0
    ) as q
    cross join lateral (select n.job_id from pgbaton._first_ready_jobs(q.queue) as n order by n.since limit 1) as j
    cross join lateral (
        select max(c.at) as since from pgbaton._latest_changes(q.name) as c
        where (select a.action from pgbaton.audit as a where a.id = c.audit_id) = 'pause_queue'
    ) as p;

    return query
    select
        k.queue_id, 'paused key', s.lo, k.paused_at, null::timestamptz, false,
        jsonb_build_object('singleton_key', k.singleton_key)
    from pgbaton.paused_key as k
    cross join lateral (
        select n.lo from pgbaton._key_holders(k.queue_id, k.singleton_key) as n
        where n.state in ('pending', 'retry', 'unknown_retry')
        union all
        -- If the holder has failed or is running, the pause holds only the jobs behind it.
        select n.job_id from pgbaton._next_in_key(k.queue_id, k.singleton_key) as n
        limit 1
    ) as s
    where queue_ids is null or k.queue_id = any (queue_ids)
    limit 1000;

    if not pgbaton._has_timed_pauses_or_tenant_limits() then
        return;
    end if;
    return query
    select
        p.queue_id, case p.tenant when '' then 'queue pause' else 'tenant pause' end, s.lo, p.paused_at, p.ends_at,
        false, jsonb_build_object('tenant', nullif(p.tenant, ''))
    from (
        select n.queue_id, n.tenant, n.ends_at, min(n.paused_at) as paused_at from pgbaton.timed_pause as n
        cross join lateral pgbaton._paused_until(n.queue_id, n.tenant, at) as e
        where n.ends_at > at and n.paused_at < n.ends_at and n.ends_at = e.ends_at
            and n.ends_at - n.paused_at > at - v_before and (queue_ids is null or n.queue_id = any (queue_ids))
        group by n.queue_id, n.tenant, n.ends_at
        order by n.ends_at desc, n.queue_id, n.tenant
        limit 100
    ) as p
    cross join lateral (
        select c.lo from unnest(pgbaton._pause_lanes(p.queue_id, p.tenant)) as l (id)
        cross join lateral pgbaton._tenant_lane_head(l.id, (select pgbaton._event_floor())) as h
        cross join lateral (
            select n.lo from pgbaton.claimable_span as n where n.lane_id = l.id and n.position = h.head offset 0
        ) as c
        limit 1
    ) as s
    union all
    select
        t.queue_id, 'repeated pauses', null, t.since, null, true, jsonb_build_object('tenant', nullif(t.tenant, ''))
    from pgbaton._snoozed_tenants(at, v_before, queue_ids) as t
    where t.since < v_before;
end;
$$;
