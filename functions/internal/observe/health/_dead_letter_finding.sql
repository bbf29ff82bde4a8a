-- The finding for the dead letters of a queue, of which a number hold keys. holder_id: one of those. Dead letters are
-- new for an hour.
create or replace function pgbaton._dead_letter_finding(
    queue_id integer, jobs bigint, keys bigint, holder_id bigint, at timestamptz
)
returns pgbaton.finding
language plpgsql stable
as $$
declare
    v_queue constant text := (select q.name from pgbaton.queue as q where q.id = queue_id);
    v_where constant text := pgbaton._subject_text(v_queue);
    v_latest record;
    v_finding pgbaton.finding;
begin
    select
        count(*) filter (where l.changed_at > at - interval '1 hour') as new_jobs, max(l.changed_at) as last_at,
        min(l.changed_at) filter (where l.changed_at > at - interval '1 hour') as since,
        coalesce(holder_id, (array_agg(l.lo order by l.changed_at desc, l.lo desc))[1]) as job_id
    into v_latest
    from pgbaton._latest_dead_letters(queue_id, 100) as l;
    v_finding := pgbaton._finding(
        'old dead letters', v_queue, v_latest.last_at,
        format(
            '%s in %s, the newest from %s ago', pgbaton._count_text(jobs, 'dead letter'), v_where,
            pgbaton._duration_text(at - v_latest.last_at)
        ),
        jsonb_build_object('job_id', v_latest.job_id), error => pgbaton._last_attempt_error(v_latest.job_id),
        advice => 'Retry or skip them, or set the queue''s dead_letter_retention.', action => 'failure_causes',
        arguments => jsonb_build_object('queue', v_queue)
    );
    if keys > 0 then
        v_finding.kind := 'blocked keys';
        v_finding.since := pgbaton._first_failure(holder_id);
        v_finding.headline := format(
            '%s of %s %s blocked by a dead letter', pgbaton._count_text(keys, 'key'), v_where,
            case keys when 1 then 'is' else 'are each' end
        );
        v_finding.detail := format(
            'Job %s first failed %s ago.', holder_id, pgbaton._duration_text(at - v_finding.since)
        );
        v_finding.advice := 'Fix the cause and retry the job, or skip it.';
        v_finding.action := 'blocked_keys';
    elsif v_latest.new_jobs > 0 then
        v_finding.kind := 'dead letters';
        v_finding.since := v_latest.since;
        v_finding.headline := format(
            '%s%s in %s in the last hour', case when v_latest.new_jobs = 100 and jobs > 100 then 'At least ' end,
            pgbaton._count_text(v_latest.new_jobs, 'new dead letter'), v_where
        );
        v_finding.advice := 'Fix the cause and retry them, or skip them.';
    end if;
    return v_finding;
end;
$$;
