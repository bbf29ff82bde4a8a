-- Findings on the keys of FIFO queues whose next job has waited since before the given time for a holder that is
-- not due, counted by queue and hold. Repeated snoozes have their own check. queue_ids: null for all queues.
create or replace function pgbaton._find_held_keys(at timestamptz, before timestamptz, queue_ids integer[])
returns setof pgbaton.finding
language plpgsql volatile
as $$
begin
    return query
    select z.*
    from (
        select distinct on (q.name, h.hold)
            q.id, q.name, h.hold, s.lo, s.held_key, s.run_at, n.since,
            count(*) over (partition by q.name, h.hold) as keys
        from (
            select u.id, u.name from pgbaton.queue as u
            where u.policy = 'fifo' and (queue_ids is null or u.id = any (queue_ids))
            offset 0
        ) as q
        cross join lateral pgbaton._delayed_spans(q.id, '{pending,retry,unknown_retry}', 1000) as s
        cross join lateral pgbaton._next_in_key(q.id, s.held_key) as n
        cross join lateral pgbaton._time_hold(s.lo, s, at) as h
        where s.held_key is not null and n.since < before and (h.snoozes > 1) is not true
        order by q.name, h.hold, n.since, s.lo
    ) as f
    left join lateral (
        select pgbaton._why_not_to_retry(f.lo, f.id) as warning, pgbaton._first_failure(f.lo) as failed_at
        where f.hold = 'backoff'
        offset 0
    ) as e on true
    cross join lateral pgbaton._finding(
        case f.hold when 'backoff' then 'blocked keys' else 'delayed keys' end, f.name,
        coalesce(e.failed_at, f.since),
        format(
            '%s of %s %s been held up by %s, for up to %s', pgbaton._count_text(f.keys, 'key'),
            pgbaton._subject_text(f.name), case f.keys when 1 then 'has' else 'have' end,
            case f.hold when 'backoff' then 'a failing job' when 'snooze' then 'a snooze' else 'a delayed job' end,
            pgbaton._duration_text(at - coalesce(e.failed_at, f.since))
        ),
        jsonb_build_object('job_id', f.lo, 'singleton_key', f.held_key),
        format(
            'Job %s of key %s is due in %s.', f.lo, pgbaton._quoted(f.held_key), pgbaton._duration_text(f.run_at - at)
        ),
        coalesce(e.warning, case f.hold
            when 'delay' then 'Run it now if it may run early. If not, enqueue it under another key, and cancel it.'
            else 'Run it now if the cause is gone.'
        end),
        case when e.warning is null then 'reschedule_job' else 'get_job' end,
        jsonb_strip_nulls(jsonb_build_object('queue', case when e.warning is null then f.name end, 'job_id', f.lo)),
        case when f.hold <> 'delay' then pgbaton._last_message(f.lo) end,
        case f.hold when 'backoff' then format('Job %s of key %s keeps failing.', f.lo, pgbaton._quoted(f.held_key)) end
    ) as z
    order by f.hold <> 'backoff', f.since, f.lo  -- so that no note displaces an alarm
    limit 5;
end;
$$;
