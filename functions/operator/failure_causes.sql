-- The dead letters of a queue (null: of all), grouped by cause, the most frequent first. A cause is the start of the
-- last error with # for each number, UUID, email address and word that contains a digit. Pass it as the filter key
-- cause to find_jobs or act_on_jobs. Reads the latest max_jobs dead letters of each queue.
-- max_jobs: how many of the latest to group, up to 1,000,000.
-- Raises PB001, PB009 or 22023.
create or replace function pgbaton.failure_causes(queue text default null, max_jobs integer default 100000)
returns setof pgbaton.failure_cause
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue_ids constant integer[] := pgbaton._queue_filter(queue, 'operate');
begin
    perform pgbaton._check_max_rows('max_jobs', max_jobs, 1000000);
    return query
    with messages as materialized (
        -- Equal messages are grouped first, so that each is normalized once.
        select
            f.queue_id, r.message, count(*) as jobs, count(s.held_key) as blocked_keys, min(f.ended_at) as first_at,
            max(f.ended_at) as last_at, (array_agg(f.lo order by f.ended_at desc, f.lo desc))[1] as last_id
        from pgbaton._ranges_failed(v_queue_ids, 'infinity', 9223372036854775807, max_jobs, false) as f
        cross join lateral (select n.held_key from only pgbaton.span as n where n.lo = f.lo offset 0) as s
        left join lateral (
            select left(n.last_error, 1000) as message from pgbaton.job_report as n where n.job_id = f.lo offset 0
        ) as r on true
        group by f.queue_id, r.message
    )
    select
        c.cause collate "default", sum(m.jobs)::bigint, sum(m.blocked_keys)::bigint, array_agg(distinct q.name),
        min(m.first_at), max(m.last_at), (array_agg(m.last_id order by m.last_at desc, m.last_id desc))[1],
        (array_agg(m.message order by m.last_at desc, m.last_id desc))[1]
    from messages as m
    cross join lateral (select n.name from pgbaton.queue as n where n.id = m.queue_id offset 0) as q
    cross join lateral (select pgbaton._error_cause(m.message) as cause offset 0) as c
    group by c.cause
    order by 2 desc, c.cause;
end;
$$;
