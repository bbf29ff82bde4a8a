-- The checks of health() on workers, leases, maintenance, the clock, storage and damaged keys. queue_ids: null for all
-- queues.
create or replace function pgbaton._health_of_queues(at timestamptz, queue_ids integer[])
returns table (check_name text, is_warn boolean, is_bad boolean, detail text)
language plpgsql stable
as $$
declare
    v_how_to_maintain constant text := ' Start a worker, or call pgbaton.run_maintenance() every minute, as '
        '"pgbaton maintain --every 60" does. A worker with maintenance=False does not run it.';
    v_stale bigint;
    v_maintained_at timestamptz;
    v_has_only_claims boolean;
    v_failing record;
    v_repair record;
    v_clock record;
    v_overdue bigint;
    v_broken record;
    -- One probe for each index, because a scan of the table could meet nothing but many dead letters.
    v_has_work constant boolean := exists (select from pgbaton.claimable_span)
        or exists (select from pgbaton.held_span)
        or exists (select from only pgbaton.span as s where s.state = 'waiting')
        or exists (
            select from only pgbaton.span as s
            where not s.ready and s.state in ('pending', 'retry', 'unknown_retry', 'failed') and s.run_at is not null
        );
begin
    select count(*) into v_stale
    from (
        select s.worker_id, array_agg(s.queue_id) as queue_ids from pgbaton.held_span as s
        where _health_of_queues.queue_ids is null or s.queue_id = any (_health_of_queues.queue_ids)
        group by s.worker_id
    ) as h
    cross join lateral (select n.* from pgbaton.worker as n where n.worker_id = h.worker_id offset 0) as w
    where pgbaton._is_silent(w.heartbeat_at, at) and (w.queue_ids = '{}' or h.queue_ids && w.queue_ids);
    check_name := 'stale workers';
    is_warn := v_stale > 0;
    is_bad := false;
    detail := case
        when v_stale = 0 then 'No worker that holds jobs has stopped sending heartbeats.'
        else format(
            'Workers that hold jobs and have sent no heartbeat for two minutes: %s. Their jobs are recovered when the '
            'leases expire, or immediately by pgbaton.mark_worker_unresponsive().', v_stale
        )
    end;
    return next;

    select coalesce(sum(s.hi - s.lo + 1), 0) into v_overdue from pgbaton.held_span as s
    where s.state in ('active', 'cancelling') and s.lease_until < at - interval '1 minute'
        and (_health_of_queues.queue_ids is null or s.queue_id = any (_health_of_queues.queue_ids));
    check_name := 'ended leases';
    is_warn := v_overdue > 0;
    is_bad := false;
    detail := case
        when v_overdue = 0 then 'No expired lease is overdue for recovery.'
        else format(
            'Jobs whose leases expired more than a minute ago: %s. '
            'A claim or pgbaton.run_maintenance() recovers them.', v_overdue
        )
    end;
    return next;

    select max(w.recorded_at) into v_maintained_at from pgbaton.watermark as w
    where w.kind = 'sweep' and w.lane_id = 0;
    -- Claims record sweeps too. If run_maintenance has never run, the hour counts from the first queue.
    v_has_only_claims := coalesce(v_maintained_at - interval '1 hour' > coalesce(
        (select w.recorded_at from pgbaton._newest_watermark('maintenance', 0) as w),
        (select q.created_at from pgbaton.queue as q order by q.id limit 1)
    ), false);
    v_failing := pgbaton._failing_maintenance();
    check_name := 'maintenance';
    is_warn := v_failing.steps > 0 or v_has_only_claims or coalesce(v_maintained_at < at - interval '1 minute', true)
        and v_has_work;
    is_bad := coalesce(v_failing.since < at - interval '1 hour', false)
        or coalesce(v_maintained_at < at - interval '1 hour', false)
        and v_has_work;
    detail := case
            when v_maintained_at is null then 'Maintenance has not run yet.'
            else format('Maintenance last ran at %s.', v_maintained_at)
        end || case
            when v_failing.steps > 0 then format(
                ' Failing steps: %s, since %s: %s. The other steps succeeded.',
                v_failing.steps, v_failing.since, v_failing.names
            )
            when v_has_only_claims then
                ' For more than an hour only claims have run it, and they apply no retention and fire no schedules.'
                || v_how_to_maintain
            when is_warn then v_how_to_maintain
            else ''
        end;
    select a.at, a.reason into v_repair
    from (select n.* from pgbaton.audit as n where n.queue is null order by n.queue desc, n.id desc limit 1000) as a
    where a.action = 'repair' and a.at > _health_of_queues.at - interval '1 day'
    order by a.id desc
    limit 1;
    if found then
        is_warn := true;
        detail := detail || format(
            ' At %s it had to repair state that hid jobs from claims (%s). The audit log lists each repair. '
            'Unless the database was restored or changed manually, please report this.', v_repair.at, v_repair.reason
        );
    end if;
    return next;

    select w.recorded_at as noticed_at, pgbaton._from_micros(w.value) as shown into v_clock
    from (
        -- Two ranges of the index, because each tenant may have a watermark of kind lane.
        select n.* from pgbaton.watermark as n where n.kind < 'lane'
        union all
        select n.* from pgbaton.watermark as n where n.kind > 'lane'
    ) as w
    where w.kind not in ('turn', 'horizon') and (
        w.recorded_at > at + interval '1 minute'
        or w.kind = 'clock' and w.recorded_at > at - interval '1 day'
    )
    order by w.recorded_at desc, w.value desc
    limit 1;
    check_name := 'clock';
    is_warn := v_clock.shown is not null;
    is_bad := false;
    detail := case
        when v_clock.shown is null then 'The clock was not set back in the last day.'
        when v_clock.noticed_at > at then format(
            'The clock was set back from %s. Leases, retries and schedules from that time are delayed until '
            'pgbaton.run_maintenance() corrects them.', v_clock.noticed_at
        )
        else format(
            'The clock was set back from %s, which was detected at %s. Leases, retries and schedules from that time '
            'were corrected. Make sure that the server clock does not jump.', v_clock.shown, v_clock.noticed_at
        )
    end;
    return next;

    return query select * from pgbaton._health_of_sequences();

    select count(*) as jobs, max(a.at) as last_at,
        (array_agg(a.job_id order by a.at desc))[1:5] as job_ids
    into v_broken
    from (select n.* from pgbaton.audit as n order by n.id desc limit 10000) as a
    where a.action = 'set_aside' and a.at > _health_of_queues.at - interval '1 day' and (
        _health_of_queues.queue_ids is null
        or a.queue in (select q.name from pgbaton.queue as q where q.id = any (_health_of_queues.queue_ids))
    );
    check_name := 'broken keys';
    is_warn := v_broken.jobs > 0;
    is_bad := false;
    detail := case
        when v_broken.jobs = 0 then 'No key had several jobs at once in the last day.'
        else format(
            'Keys had several jobs at once, caused by a bug in pgbaton or a manual change. Jobs that claims returned '
            'to waiting in the last day: %s, most recently at %s (jobs %s). '
            'pgbaton.audit lists them all; please report this.',
            v_broken.jobs, v_broken.last_at, array_to_string(v_broken.job_ids, ', ')
        )
    end;
    return next;
end;
$$;
