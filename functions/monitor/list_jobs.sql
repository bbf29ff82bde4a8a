-- The live or finished jobs with these ids, in the given order, without payloads; unknown ids are omitted. Use it with
-- the ids from find_jobs.
-- with_preview: whether to read the start of each payload.
-- Raises 22004 or 2202E.
create or replace function pgbaton.list_jobs(job_ids bigint[], with_preview boolean default false)
returns setof pgbaton.listed_job
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_allowed constant integer[] := pgbaton._allowed_queues('monitor');
begin
    perform pgbaton._check_ids(job_ids);
    return query
    select
        i.id, q.name, l.job_type, l.tags, l.priority, j.singleton_key, r.state, r.resolution, r.attempt,
        pgbaton._max_attempts(j.options, q.max_attempts, r.extra_attempts),
        j.created_at, r.run_at, r.claimed_at, r.started_at, r.ended_at, r.worker_id,
        (
            select pgbaton._truncate_text(pgbaton._shown_error(r.state, n.last_error, n.snooze_message), 1000)
            from pgbaton.job_report as n
            where n.job_id = i.id
        ),
        r.holds_key, j.expires_at,
        case when with_preview and pg_column_size(j.payload) <= 8192 then left(j.payload::text, 200) end
    from unnest(job_ids) with ordinality as i (id, ordinal)
    -- offset 0 forces an index lookup for each row, whatever the table statistics say.
    cross join lateral (
        select
            s.queue_id, s.lane_id, s.state, null as resolution, s.attempt, s.extra_attempts, case
                when s.run_at < 'infinity' then s.run_at
                else (select n.run_at from pgbaton.job_wait as n where n.child_id = i.id limit 1)
            end as run_at, s.claimed_at,
            s.started_at, case when s.state = 'failed' then s.changed_at end as ended_at, s.worker_id,
            s.held_key is not null as holds_key
        from pgbaton.span as s
        where pgbaton._covers(s.lo, s.hi, i.id)
        union all
        select
            h.queue_id, h.lane_id, h.state, h.resolution, h.attempt, h.extra_attempts, h.run_at, h.claimed_at,
            h.started_at, h.finished_at, h.worker_id, false
        from pgbaton.job_history as h
        where pgbaton._covers(h.lo, h.hi, i.id)
        offset 0
    ) as r
    cross join lateral (
        select n.name, n.max_attempts from pgbaton.queue as n where n.id = r.queue_id offset 0
    ) as q
    cross join lateral (select n.* from pgbaton.lane as n where n.id = r.lane_id offset 0) as l
    cross join lateral (select n.* from pgbaton.job as n where n.id = i.id offset 0) as j
    where v_allowed is null or r.queue_id = any (v_allowed)
    order by i.ordinal;
end;
$$;
