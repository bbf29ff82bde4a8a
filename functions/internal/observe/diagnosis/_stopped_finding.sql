-- The finding for a job type without a job since last_at, with what else changed at that time. usual: when its jobs
-- did arrive, as the end of a sentence. is_note: the silence may be normal. attempts: the _recent_attempts.
create or replace function pgbaton._stopped_finding(
    queue_id integer, job_type text, last_at timestamptz, at timestamptz, usual text, is_note boolean,
    attempts pgbaton.attempt_sample[]
)
returns pgbaton.finding
language plpgsql stable
as $$
declare
    v_queue constant text := (select q.name from pgbaton.queue as q where q.id = queue_id);
    v_others record;
    v_dedup_id text;
begin
    select
        (array_agg(q.name order by t.last_at desc) filter (
            where t.job_type = nullif(_stopped_finding.job_type, '') and t.last_at > _stopped_finding.last_at
        ))[1] as other_queue,
        min(t.job_type) filter (
            where t.queue_id = _stopped_finding.queue_id and t.last_at > at - interval '15 minutes'
                and t.first_at - _stopped_finding.last_at between '-15 minutes' and '15 minutes'
        ) as successor,
        array_agg(pgbaton._subject_text(q.name, t.job_type)) filter (
            where t.jobs >= 9 and t.last_at < at - interval '15 minutes'
                and t.last_at - _stopped_finding.last_at between '-15 minutes' and '15 minutes'
        ) as stopped
    into v_others
    from (
        select a.queue_id, a.job_type, sum(a.jobs) as jobs, min(a.created_at) as first_at, max(a.created_at) as last_at
        from unnest(attempts) as a
        where (a.queue_id, a.job_type) <> (_stopped_finding.queue_id, _stopped_finding.job_type)
        group by 1, 2
    ) as t
    cross join lateral (select n.name from pgbaton.queue as n where n.id = t.queue_id offset 0) as q;
    -- Ids that differ only in their numbers have the same shape.
    select (array_agg(d.dedup_id order by j.number))[1] into v_dedup_id
    from (
        select n.job_id, row_number() over (order by max(n.created_at) desc, n.job_id desc) as number
        from unnest(attempts) as n
        where n.queue_id = _stopped_finding.queue_id and n.job_type = _stopped_finding.job_type
        group by n.job_id
        order by 2
        limit 6
    ) as j
    left join lateral (
        select n.dedup_id from pgbaton.dedup as n where n.queue_id = _stopped_finding.queue_id and n.job_id = j.job_id
        limit 1
    ) as d on true
    cross join lateral (
        select coalesce(regexp_replace(d.dedup_id, '[[:alnum:]-]*[0-9][[:alnum:]-]*', '0', 'g'), '')
    ) as s (shape)
    having count(*) = 6 and count(distinct s.shape) = 2 and count(distinct s.shape) filter (where j.number > 1) = 1;
    return pgbaton._finding(
        'stopped', v_queue, last_at,
        format(
            'Nothing has been enqueued for %s for %s', pgbaton._subject_text(v_queue, job_type),
            pgbaton._duration_text(at - last_at)
        ),
        jsonb_build_object('job_type', job_type), format('Its jobs arrived steadily %s.', usual),
        case
            when v_dedup_id is not null then 'Check whether its producer now gives every job the same id.'
            else 'Check its producer or schedule, and whether new jobs are skipped as duplicates.'
        end,
        'job_type_stats', jsonb_build_object('queue', v_queue),
        cause => coalesce(
            'That type arrives in queue ' || pgbaton._quoted(v_others.other_queue) || '.',
            'Its last job has the deduplication id ' || pgbaton._quoted(v_dedup_id)
            || ', unlike those before. New jobs with that id are skipped.',
            'The type ' || pgbaton._quoted(v_others.successor) || ' began to arrive then, so it may have been renamed.',
            (pgbaton._latest_change(
                v_queue, at, '{drop_schedule,pause_schedule,declare_schedule,create_schedule}', null
            )).sentence,
            (
                select format('Schedule %s is disabled.', pgbaton._quoted(min(s.name))) from pgbaton.schedule as s
                where s.is_paused and s.queue_id = _stopped_finding.queue_id
                having count(*) > 0
            ),
            'These stopped at about the same time: ' || pgbaton._first_five(v_others.stopped)
            || '. They may share a producer.'
        ),
        severity => case when v_dedup_id is null and (is_note or v_others.successor is not null) then 'info' end
    );
end;
$$;
