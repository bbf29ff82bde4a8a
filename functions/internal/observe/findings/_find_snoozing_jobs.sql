-- A finding for each queue in which at least three of the first 50 delayed retries have been snoozed again and again
-- for _longest_wait. They use no attempt, so they never become dead letters.
create or replace function pgbaton._find_snoozing_jobs(queue_ids integer[], at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
declare
    v_before constant timestamptz := pgbaton._long_ago(at);
begin
    return query
    select f.*
    from (
        select
            q.id, sum(s.hi - s.lo + 1)::bigint as jobs, min(h.snoozed_since) as since,
            (array_agg(s.lo order by h.snoozed_since, s.lo))[1] as job_id
        from unnest(queue_ids) as q (id)
        cross join lateral pgbaton._delayed_spans(q.id, '{retry}', 50) as s
        cross join lateral pgbaton._time_hold(s.lo, s, at) as h
        where h.snoozes > 2 and h.snoozed_since < v_before
        group by q.id
        having sum(s.hi - s.lo + 1) >= 3
    ) as c
    cross join lateral (select n.name from pgbaton.queue as n where n.id = c.id offset 0) as q
    cross join lateral (
        select (select l.job_type from pgbaton.lane as l where l.id = (pgbaton._live_span(c.job_id)).lane_id)
    ) as t (job_type)
    cross join lateral pgbaton._finding(
        'snoozing jobs', q.name, c.since,
        format(
            'At least %s of %s keep snoozing, for up to %s', pgbaton._count_text(c.jobs, 'job'),
            pgbaton._subject_text(q.name), pgbaton._duration_text(at - c.since)
        ),
        jsonb_build_object('job_id', c.job_id, 'job_type', t.job_type),
        advice => 'Check what they wait for. A deadline would end such jobs.', action => 'get_job',
        arguments => jsonb_build_object('job_id', c.job_id), error => pgbaton._last_message(c.job_id),
        cause => 'The oldest is of type ' || pgbaton._quoted(nullif(t.job_type, '')) || '.'
    ) as f;
end;
$$;
