-- Words for more arrivals of a job type (null: of several). arrived, expected: as from _compare_types.
create or replace function pgbaton._explain_arrivals(
    queue_id integer, job_type text, arrived double precision, expected double precision,
    attempts pgbaton.attempt_sample[], onset timestamptz, at timestamptz,
    out cause text, out advice text, out action text, out arguments jsonb
)
language plpgsql stable
as $$
declare
    v_queue constant text := (select q.name from pgbaton.queue as q where q.id = queue_id);
    v_from constant timestamptz := least(onset, at - interval '1 hour');
    v_type record;
    v_alike record;
begin
    select
        max(a.job_id) as job_id, coalesce(
            sum(a.jobs) filter (where a.outcome <> 'failed' and a.created_at >= v_from and a.created_at < onset), 0
        ) as earlier
    into v_type
    from unnest(attempts) as a
    where a.queue_id = _explain_arrivals.queue_id and a.job_type = _explain_arrivals.job_type;
    v_alike := pgbaton._compare_jobs(queue_id, job_type, v_type.job_id);
    cause := format(
        'At least %s of %s arrived in the last %s, instead of about %s.',
        pgbaton._count_text((arrived + v_type.earlier)::bigint, 'job'),
        case when v_queue is null then 'several types' else pgbaton._subject_text(v_queue, job_type) end,
        case when v_queue is not null and v_from < onset then 'hour' else pgbaton._duration_text(at - onset) end,
        pgbaton._count_text((expected + v_type.earlier)::bigint)
    ) || coalesce(
        ' Most have the key ' || pgbaton._quoted(v_alike.singleton_key) || '.',
        ' Most are of tenant ' || pgbaton._quoted(v_alike.tenant) || '.', ''
    );
    advice := 'Check their producer. If they are intended, lower their priority or add workers.';
    if v_queue is not null then
        action := 'find_jobs';
        arguments := pgbaton._job_search(jsonb_build_object('queue', v_queue, 'job_type', job_type));
    end if;
end;
$$;
