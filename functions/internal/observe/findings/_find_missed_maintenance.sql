-- Findings on maintenance that does not run or fails, and on the leases that it should have recovered. A
-- queue-restricted caller gets only the names and SQLSTATEs of failing steps, since details may concern other queues.
create or replace function pgbaton._find_missed_maintenance(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_advice constant text := 'Start a worker, or call pgbaton.run_maintenance() every minute, as '
        '"pgbaton maintain --every 60" does. A worker with maintenance=False does not run it.';
    v_swept_at constant timestamptz := (
        select max(w.recorded_at) from pgbaton.watermark as w where w.kind = 'sweep' and w.lane_id = 0
    );
    -- Claims record sweeps too. If run_maintenance has never run, the time counts from the first queue.
    v_run_at constant timestamptz := coalesce(
        (select w.recorded_at from pgbaton._newest_watermark('maintenance', 0) as w),
        (select q.created_at from pgbaton.queue as q order by q.id limit 1)
    );
    v_failing record;
    v_overdue bigint;
begin
    if (v_swept_at >= at - interval '1 minute') is not true then
        -- One probe for each index, because a scan of the table could meet nothing but many dead letters.
        if exists (select from pgbaton.claimable_span) or exists (select from pgbaton.held_span)
            or exists (select from only pgbaton.span as s where s.state = 'waiting')
            or exists (
                select from only pgbaton.span as s
                where not s.ready and s.state in ('pending', 'retry', 'unknown_retry', 'failed')
                    and s.run_at is not null
            )
        then
            return next pgbaton._finding(
                'maintenance', null, v_swept_at,
                'Maintenance has not run ' || coalesce('for ' || pgbaton._duration_text(at - v_swept_at), 'yet'),
                advice => v_advice, action => 'run_maintenance', is_alert => v_swept_at < at - interval '1 hour'
            );
        end if;
    end if;
    if v_swept_at - v_run_at > interval '1 hour' then
        return next pgbaton._finding(
            'maintenance', null, v_run_at, 'For more than an hour only claims have run maintenance',
            detail => 'They apply no retention and fire no schedules.', advice => v_advice, action => 'run_maintenance'
        );
    end if;

    select
        count(*) as steps, min(f.since) as since, string_agg(
            format(
                case when pgbaton._allowed_queues('monitor') is null then '%2$s (%3$s %4$s)' else '%1$s (%3$s)' end,
                split_part(f.name, ' "', 1), f.name, f.code, f.message
            ),
            '; ' order by f.place
        ) filter (where f.place <= 10) as names
    into v_failing
    from (
        select u.*, u.failed_since as since, row_number() over (order by u.failed_since, u.name) as place
        from pgbaton.upkeep_failure as u
    ) as f;
    if v_failing.steps > 0 then
        return next pgbaton._finding(
            'maintenance', null, v_failing.since, format('Failing steps of maintenance: %s', v_failing.steps),
            detail => format('They are: %s. The other steps succeeded.', v_failing.names), action => 'run_maintenance',
            is_alert => v_failing.since < at - interval '1 hour'
        );
    end if;

    select sum(s.hi - s.lo + 1) into v_overdue from pgbaton.held_span as s
    where s.state in ('active', 'cancelling') and s.lease_until < at - interval '1 minute'
        and (queue_ids is null or s.queue_id = any (queue_ids));
    if v_overdue > 0 then
        return next pgbaton._finding(
            'ended leases', null, null,
            format('Jobs whose leases expired more than a minute ago: %s', v_overdue),
            advice => 'A claim or maintenance recovers them.', action => 'run_maintenance'
        );
    end if;
end;
$$;
