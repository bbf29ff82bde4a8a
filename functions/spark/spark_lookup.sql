-- For map_rows: the job of each of these dedup ids, with one row for each in the given order. job_id is null for an
-- unknown id, and state also for a job that was erased. Like the duplicates of spark_outcomes, it shows no payload.
-- Another producer's job looks erased, unless you may monitor the queue.
-- is_old: the job has finished and the queue is about to forget its id, within ten minutes or a tenth of the retention.
-- Or the job is live, and its id has used half of the retention.
-- retention: judges by this period instead of the queue's.
-- Raises PB001, PB009, 22004, 22023 or 2202E.
create or replace function pgbaton.spark_lookup(queue text, dedup_ids text[], retention interval default null)
returns table (
    dedup_id text, job_id bigint, state pgbaton.job_state, is_live boolean, is_old boolean, last_error text,
    result jsonb
)
language plpgsql volatile security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_readable constant int8multirange := pgbaton._readable_jobs(v_queue.id);
    v_now constant timestamptz := pgbaton._now();
    v_retention constant interval := coalesce(retention, v_queue.retention);
    v_finished_before timestamptz;
    v_live_before timestamptz;
begin
    perform pgbaton._require_action(v_queue, 'enqueue');
    perform pgbaton._check_known_ids(dedup_ids), pgbaton._check_duration('retention', retention);
    v_finished_before := pgbaton._add_interval(v_now, least(v_retention / 10, '10 minutes') - v_retention);
    v_live_before := pgbaton._add_interval(v_now, -v_retention / 2);
    return query
    select
        u.id, d.job_id, s.state, s.is_live is true,
        (d.created_at < case when s.is_live then v_live_before else v_finished_before end) is true,
        r.last_error, r.result
    from unnest(dedup_ids) with ordinality as u (id, ordinal)
    left join lateral (
        select n.job_id, n.created_at from pgbaton.dedup as n where n.queue_id = v_queue.id and n.dedup_id = u.id
        offset 0
    ) as d on true
    left join lateral (
        -- Most of these jobs have finished.
        (
            select n.state, false as is_live from pgbaton.job_history as n
            where pgbaton._covers(n.lo, n.hi, d.job_id) and d.job_id is not null
            order by n.lo desc
            limit 1
        )
        union all
        select n.state, true from pgbaton.span as n
        where pgbaton._covers(n.lo, n.hi, d.job_id) and d.job_id is not null
        limit 1
    ) as s on d.job_id <@ v_readable
    left join lateral (
        select pgbaton._shown_error(s.state, n.last_error, n.snooze_message) as last_error, n.result
        from pgbaton.job_report as n
        where n.job_id = d.job_id and s.state is not null
        offset 0
    ) as r on true
    order by u.ordinal;
end;
$$;
