-- The rows of _holds_of_jobs for one job, except the one about its workers. Where that one may follow, the last row has
-- no hold, and limited_by says whose limit holds the job: its tenant's, the queue's alone (empty) or none (null).
create or replace function pgbaton._own_holds(job_id bigint, span pgbaton.span, at timestamptz)
returns table (hold text, since timestamptz, until timestamptz, limited_by text)
language plpgsql volatile
as $$
declare
    v_status constant text := (select t.status from pgbaton._span_status(span, at, 'infinity') as t);
    v_due_at constant timestamptz := greatest(nullif(span.run_at, 'infinity'), at);
    v_waits_since timestamptz;
    v_snoozed_since timestamptz;
    v_key_opens_at timestamptz;
    v_is_held boolean := v_status <> 'ready';
    v_tenant text;
    v_limited_tenant text;
begin
    if v_status = 'running' then
        since := pgbaton._silent_since(span.worker_id, span.queue_id, span.claimed_at, at);
        return query select
            case when since is null then 'running' else 'silent worker' end, coalesce(since, span.claimed_at),
            span.lease_until, null::text;
        if span.lease_until < at and pgbaton._job_lockers(span) is not null then
            return query select 'open transaction', span.lease_until, null::timestamptz, null::text;
        end if;
        return;
    elsif v_status = 'failed' then
        return query select 'failed', span.changed_at, null::timestamptz, null::text;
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
        return query select 'key rate', v_waits_since, v_key_opens_at, null::text;
    end if;

    for v_tenant, hold, since, until in
        select n.tenant, a.hold, coalesce(a.since, v_waits_since), a.until
        from unnest(array['', (select nullif(l.tenant, '') from pgbaton.lane as l where l.id = span.lane_id)])
            as n (tenant)
        cross join lateral pgbaton._allowances(span.queue_id, n.tenant, at) as a
        where n.tenant is not null and a.free = 0 and (v_status = 'ready' or a.until >= v_due_at)
    loop
        v_is_held := v_is_held or hold in ('queue pause', 'tenant pause');
        v_limited_tenant := v_tenant;
        return next;
    end loop;
    hold := case
        when v_status <> 'ready' then null
        when pgbaton._queue_changer(span.queue_id) is not null then 'queue change'
        when v_is_held or v_limited_tenant is not null then null
        when pgbaton._job_lockers(span) is not null then 'open transaction'
    end;
    if hold is not null or not v_is_held then
        limited_by := case when hold is null then v_limited_tenant end;
        since := v_waits_since;
        until := null;
        return next;
    end if;
end;
$$;
