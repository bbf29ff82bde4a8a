-- The finding for a job type whose jobs of the last hour are copies of each other, as earlier ones were not, or are at
-- least 50 and five times its peak; otherwise null. peak: the hourly rate of its busiest earlier half hour.
-- job_id, earlier_job_id: its latest job, and the latest from before the rise.
create or replace function pgbaton._flood_finding(
    queue_id integer, job_type text, jobs bigint, peak bigint, job_id bigint, earlier_job_id bigint
)
returns pgbaton.finding
language plpgsql stable
as $$
declare
    v_queue constant text := (select q.name from pgbaton.queue as q where q.id = queue_id);
    v_now constant record := pgbaton._compare_jobs(queue_id, job_type, job_id);
    v_earlier record;
    v_is_repeated boolean;
begin
    if (v_now.copies >= 1.7 or jobs >= greatest(50, 5 * peak)) is not true then
        return null;
    end if;
    v_earlier := pgbaton._compare_jobs(queue_id, job_type, earlier_job_id);
    v_is_repeated := v_now.copies >= 1.7 and v_earlier.copies < 1.2;
    if v_is_repeated then
        return pgbaton._finding(
            'flood', v_queue, null,
            format(
                'Jobs of %s are enqueued about %s times each', pgbaton._subject_text(v_queue, job_type),
                round(v_now.copies)
            ),
            jsonb_build_object('job_type', job_type, 'job_id', job_id),
            format('At least %s arrived in the last hour.', pgbaton._count_text(jobs, 'job')),
            'Check whether its producer retries or runs twice. A deduplication id would skip the copies.', 'find_jobs',
            pgbaton._job_search(jsonb_build_object('queue', v_queue, 'job_type', job_type)),
            cause => 'The latest jobs are duplicates, with equal payloads. Earlier ones were not.'
        );
    end if;
    return case when jobs >= greatest(50, 5 * peak) then pgbaton._finding(
        'flood', v_queue, null,
        format(
            'At least %s of %s arrived in the last hour, instead of up to %s', pgbaton._count_text(jobs, 'job'),
            pgbaton._subject_text(v_queue, job_type), pgbaton._count_text(peak)
        ),
        jsonb_build_object('job_type', job_type, 'job_id', job_id), 'In a long backlog, there may be more.',
        'Check its producer, unless this is intended.', 'find_jobs',
        pgbaton._job_search(jsonb_build_object('queue', v_queue, 'job_type', job_type)),
        cause => coalesce(
            'Most of the latest are of tenant ' || pgbaton._quoted(v_now.tenant) || '.',
            'Most of the latest have the key ' || pgbaton._quoted(v_now.singleton_key) || '.'
        ),
        severity => case when jobs < 10 * peak then 'info' end
    ) end;
end;
$$;
