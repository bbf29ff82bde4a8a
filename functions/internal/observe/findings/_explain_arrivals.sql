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
    v_source text;
begin
    select
        max(a.job_id) as job_id, coalesce(
            sum(a.jobs) filter (where a.outcome <> 'failed' and a.created_at >= v_from and a.created_at < onset), 0
        ) as earlier
    into v_type
    from unnest(attempts) as a
    where a.queue_id = _explain_arrivals.queue_id and a.job_type = _explain_arrivals.job_type;
    -- The key or tenant of four in five of its jobs, among the 300 up to its latest and within 20 minutes of it.
    with jobs as materialized (
        select nullif(l.tenant, '') as tenant, j.singleton_key
        from (select n.* from pgbaton.job as n where n.id <= v_type.job_id order by n.id desc limit 300) as j
        cross join lateral (select n.* from pgbaton.lane as n where n.id = j.lane_id offset 0) as l
        where l.queue_id = _explain_arrivals.queue_id and l.job_type = _explain_arrivals.job_type and j.created_at
            >= (select n.created_at - interval '20 minutes' from pgbaton.job as n where n.id = v_type.job_id)
    )
    select format(' Most are of %s %s.', s.scope, pgbaton._quoted(s.name)) into v_source
    from jobs as j
    cross join lateral (values ('key', j.singleton_key), ('tenant', j.tenant)) as s (scope, name)
    where s.name is not null
    group by s.scope, s.name
    having count(*) >= greatest(5, 0.8 * (select count(*) from jobs))
    order by s.scope
    limit 1;
    cause := format(
        'At least %s of %s arrived in the last %s, instead of about %s.',
        pgbaton._count_text((arrived + v_type.earlier)::bigint, 'job'),
        case when v_queue is null then 'several types' else pgbaton._subject_text(v_queue, job_type) end,
        case when v_queue is not null and v_from < onset then 'hour' else pgbaton._duration_text(at - onset) end,
        pgbaton._count_text((expected + v_type.earlier)::bigint)
    ) || coalesce(v_source, '');
    advice := 'Check their producer. If they are intended, lower their priority or add workers.';
    if v_queue is not null then
        action := 'find_jobs';
        arguments := pgbaton._job_search(jsonb_build_object('queue', v_queue, 'job_type', job_type));
    end if;
end;
$$;
