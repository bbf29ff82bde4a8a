-- A finding for each group of workers whose slots have all been held far longer than usual. It comes before the jobs
-- that wait for them are late.
create or replace function pgbaton._find_stalls(queue_ids integer[], at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
begin
    if not exists (
        select from pgbaton.held_span as s group by s.worker_id having max(s.claimed_at) < at - interval '1 minute'
    ) then
        return;
    end if;
    return query
    select f.*
    from pgbaton._slot_usage(queue_ids, at) as u
    cross join lateral pgbaton._finding(
        'long job', u.queue, at - u.running_for,
        format(
            'No slot of %s is free: %s holds %s of %s, for up to %s instead of %s',
            pgbaton._count_text(u.workers, 'worker'), pgbaton._subject_text(u.queue, u.job_type),
            least(u.jobs, u.slots), u.slots, pgbaton._duration_text(u.running_for),
            pgbaton._duration_text(u.usual_run_time)
        ),
        jsonb_build_object('job_id', u.job_id, 'job_type', u.job_type, 'slots', u.slots),
        advice => 'If its handler hangs, restart the workers, and give the handler a timeout.', action => 'get_job',
        arguments => jsonb_build_object('job_id', u.job_id), severity => 'critical'
    ) as f
    where u.is_stalled;
end;
$$;
