-- For a job type whose jobs ran at once until last_at: the finding if at least three later ones are delayed by more
-- than 15 minutes, among the queue's next 500 delayed spans, and the type arrived steadily; otherwise null.
create or replace function pgbaton._postponed_finding(
    queue_id integer, job_type text, last_at timestamptz, at timestamptz
)
returns pgbaton.finding
language plpgsql stable
as $$
declare
    v_queue constant text := (select q.name from pgbaton.queue as q where q.id = queue_id);
    v_found record;
begin
    select sum(s.hi - s.lo + 1)::bigint as jobs, min(s.run_at - j.created_at) as delay, min(s.lo) as job_id
    into v_found
    from pgbaton._delayed_spans(queue_id, '{pending}', 500) as s
    cross join lateral (select n.job_type from pgbaton.lane as n where n.id = s.lane_id offset 0) as l
    cross join lateral (select n.created_at from pgbaton.job as n where n.id = s.hi offset 0) as j
    where l.job_type = _postponed_finding.job_type and j.created_at > last_at and s.run_at > at;
    if (v_found.jobs >= 3 and v_found.delay > interval '15 minutes') is not true then
        return null;
    end if;
    return case when pgbaton._broken_rhythm(queue_id, job_type, last_at, at) is not null then pgbaton._finding(
        'postponed', v_queue, last_at,
        format(
            'New jobs of %s are delayed by %s, while earlier ones ran at once',
            pgbaton._subject_text(v_queue, job_type), pgbaton._duration_text(v_found.delay)
        ),
        jsonb_build_object('job_type', job_type, 'job_id', v_found.job_id),
        format('At least %s are not yet due.', pgbaton._count_text(v_found.jobs, 'job')),
        'Check the unit and time zone of the due time that its producer sets. Then reschedule them.', 'find_jobs',
        pgbaton._job_search(jsonb_build_object('queue', v_queue, 'job_type', job_type, 'states', array['pending']))
    ) end;
end;
$$;
