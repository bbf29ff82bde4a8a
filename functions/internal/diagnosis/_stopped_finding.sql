-- The finding for a job type without a job since last_at. usual: when its jobs did arrive, as the end of a sentence.
-- other_queue: one in which that type arrives now.
create or replace function pgbaton._stopped_finding(
    queue text, job_type text, last_at timestamptz, at timestamptz, usual text, other_queue text default null
)
returns pgbaton.finding
language plpgsql stable
as $$
begin
    return pgbaton._finding(
        'stopped', queue, last_at,
        format(
            'Nothing has been enqueued for %s for %s', pgbaton._subject_text(queue, job_type),
            pgbaton._duration_text(at - last_at)
        ),
        jsonb_build_object('job_type', job_type), format('Its jobs arrived steadily %s.', usual),
        'Check its producer or schedule, and whether new jobs are skipped as duplicates.', 'job_type_stats',
        jsonb_build_object('queue', queue),
        cause => 'That type arrives in queue ' || pgbaton._quoted(other_queue) || '.'
    );
end;
$$;
