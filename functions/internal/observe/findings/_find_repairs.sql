-- Findings on what pgbaton has had to correct in the last day: hidden jobs, broken keys, and a clock that was set back.
create or replace function pgbaton._find_repairs(at timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_since constant timestamptz := at - interval '1 day';
    v_found record;
begin
    select a.at, a.reason into v_found
    from (select n.* from pgbaton.audit as n where n.queue is null order by n.queue desc, n.id desc limit 1000) as a
    where a.action = 'repair' and a.at > v_since
    order by a.id desc
    limit 1;
    if found then
        return next pgbaton._finding(
            'maintenance', null, v_found.at, 'Maintenance had to repair state that hid jobs from claims',
            detail => format('The last repair was this: %s. The audit log lists each.', v_found.reason),
            advice => 'Unless the database was restored or changed manually, please report this.'
        );
    end if;

    select count(*) as jobs, min(a.at) as since, array_agg(a.job_id::text order by a.at desc) as ids into v_found
    from (select n.* from pgbaton.audit as n order by n.id desc limit 10000) as a
    where a.action = 'set_aside' and a.at > v_since
        and (queue_ids is null or a.queue in (select q.name from pgbaton.queue as q where q.id = any (queue_ids)));
    if v_found.jobs > 0 then
        return next pgbaton._finding(
            'broken keys', null, v_found.since, 'A key had several jobs at once',
            detail => format('Claims returned these jobs to waiting: %s.', pgbaton._first_five(v_found.ids)),
            advice => 'Unless the jobs were changed manually, please report this. The audit log lists them all.'
        );
    end if;

    select w.recorded_at, pgbaton._from_micros(w.value) as shown into v_found
    from (
        -- Two ranges of the index, because each tenant may have a watermark of kind lane.
        select n.* from pgbaton.watermark as n where n.kind < 'lane'
        union all
        select n.* from pgbaton.watermark as n where n.kind > 'lane'
    ) as w
    where w.kind not in ('turn', 'horizon')
        and (w.recorded_at > at + interval '1 minute' or w.kind = 'clock' and w.recorded_at > v_since)
    order by w.recorded_at desc, w.value desc
    limit 1;
    if v_found.recorded_at > at then
        return next pgbaton._finding(
            'clock', null, null, format('The server''s clock was set back from %s', v_found.recorded_at),
            advice => 'Leases, retries and schedules from that time are delayed until maintenance corrects them.',
            action => 'run_maintenance'
        );
    elsif found then
        return next pgbaton._finding(
            'clock', null, v_found.recorded_at, format('The server''s clock was set back from %s', v_found.shown),
            detail => 'Leases, retries and schedules from that time were corrected.',
            advice => 'Make sure that the clock does not jump.'
        );
    end if;
end;
$$;
