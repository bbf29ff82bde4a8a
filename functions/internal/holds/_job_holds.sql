-- All that holds a live job: its own state, the rate of its key, and the pauses and limits of its queue and tenant. Of
-- those, a job that is not due gets the ones that last at least as long as its delay. If nothing else holds it, the one
-- row concerns the workers. Under limits alone, such a row follows if the job's workers would miss the next start.
-- since: when the hold began or, if that is not stored, when the job began to wait. until: when it ends, if known.
create or replace function pgbaton._job_holds(job_id bigint, span pgbaton.span, at timestamptz)
returns table (hold text, since timestamptz, until timestamptz)
language plpgsql volatile
as $$
declare
    v_status constant text := (select t.status from pgbaton._span_status(span, at, 'infinity') as t);
    v_due_at constant timestamptz := greatest(nullif(span.run_at, 'infinity'), at);
    v_waits_since timestamptz;
    v_snoozed_since timestamptz;
    v_key_opens_at timestamptz;
    v_lane pgbaton.lane;
    v_is_held boolean := v_status <> 'ready';
    v_tenant text;
    v_limited_tenant text;  -- whose limit holds it; empty for the queue's alone
begin
    if v_status = 'running' then
        since := pgbaton._silent_since(span.worker_id, span.queue_id, span.claimed_at, at);
        return query select
            case when since is null then 'running' else 'silent worker' end, coalesce(since, span.claimed_at),
            span.lease_until;
        return;
    elsif v_status = 'failed' then
        return query select 'failed', span.changed_at, null::timestamptz;
        return;
    end if;
    select greatest(j.created_at, span.changed_at, case when span.run_at <= at then span.run_at end) into v_waits_since
    from pgbaton.job as j where j.id = job_id;
    if span.held_key is not null then
        v_key_opens_at := (pgbaton._key_rate(span.queue_id, span.held_key)).until;
    end if;
    if v_status in ('waiting', 'backing_off') then
        select t.hold, t.snoozed_since into hold, v_snoozed_since from pgbaton._time_hold(job_id, span, at) as t;
    end if;
    -- A claim delays a job that the rate of its key holds back.
    if v_is_held and (v_status = 'waiting' and v_key_opens_at >= span.run_at) is not true then
        hold := coalesce(hold, v_status);
        since := coalesce(v_snoozed_since, case when v_status = 'paused key' then (
            select k.paused_at from pgbaton.paused_key as k
            where k.queue_id = span.queue_id and k.singleton_key = span.singleton_key
        ) end, v_waits_since);
        until := case when v_status in ('waiting', 'backing_off') then span.run_at end;
        return next;
    end if;
    if v_key_opens_at >= v_due_at then
        v_is_held := true;
        return query select 'key rate', v_waits_since, v_key_opens_at;
    end if;

    select l.* into v_lane from pgbaton.lane as l where l.id = span.lane_id;
    for v_tenant, hold, since, until in
        select n.tenant, a.hold, coalesce(a.since, v_waits_since), a.until
        from unnest(array['', nullif(v_lane.tenant, '')]) as n (tenant)
        cross join lateral pgbaton._allowances(span.queue_id, n.tenant, at) as a
        where n.tenant is not null and a.free = 0 and (v_status = 'ready' or a.until >= v_due_at)
    loop
        v_is_held := v_is_held or hold in ('queue pause', 'tenant pause');
        v_limited_tenant := v_tenant;
        return next;
    end loop;
    if v_is_held then
        return;
    elsif v_limited_tenant is not null then
        return query
        select w.hold, v_waits_since, null::timestamptz
        from pgbaton._worker_hold_at_limit(v_lane, v_limited_tenant, at) as w (hold)
        where w.hold is not null;
    else
        until := (
            select l.until from pgbaton.queue as q cross join pgbaton._listed_lanes(q, array[v_lane.id], at) as l
            where q.id = span.queue_id
        );
        hold := case when until is null then pgbaton._worker_hold(v_lane, at) else 'list' end;
        since := v_waits_since;
        return next;
    end if;
end;
$$;
