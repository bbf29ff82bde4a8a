-- Records this minute's sample of each of these queues (null: all) that has none yet, and returns how many it recorded.
-- A sample's counters are those of the one before, plus what happened since. They do not come from job_totals, whose
-- cost grows with the backlog and the history.
create or replace function pgbaton._sample_queues(queue_ids integer[])
returns integer
language plpgsql volatile
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_minute constant integer := pgbaton._sample_minute(v_now);
    v_max_rows constant integer := greatest(pgbaton._row_limit_in_time(10000), 16);
    v_max_live constant integer := v_max_rows / 2;
    v_last_job_id bigint;
    v_due integer[];
    v_count integer;
begin
    if current_setting('transaction_read_only') = 'on' or pgbaton._is_subscriber()
        or not pg_try_advisory_xact_lock(pgbaton._advisory_class('maintenance'), 100)
    then
        return 0;
    end if;
    v_due := pgbaton._queues_to_sample(queue_ids, v_now);
    if v_due = '{}' then
        return 0;
    end if;
    v_last_job_id := pgbaton._sequence_value('pgbaton.job_id_seq');
    insert into pgbaton.queue_sample (
        queue_id, minute, sampled_at, counted_at, enqueued, completed, failed_attempts, backlog, dead_letters,
        timed_jobs, wait_seconds, run_seconds, live_jobs, last_job_id, oldest_ready_seconds
    )
    with live as materialized (
        select
            q.id, l.pending + l.waiting + l.retrying + l.recovered as backlog, l.dlq, l.oldest_ready_age,
            -- Jobs that have finished since v_now belong to the next sample, so they count as live.
            case when t.jobs < v_max_live then t.jobs + coalesce(f.finished, 0) end as jobs,
            pgbaton._last_sample(q.id, v_minute, v_now) as before
        from pgbaton._estimate_live_stats(v_due, v_max_live) as l
        cross join lateral (select n.id from pgbaton.queue as n where n.name = l.queue offset 0) as q
        cross join lateral (
            select l.pending + l.scheduled + l.waiting + l.processing + l.retrying + l.recovered + l.dlq as jobs
        ) as t
        left join pgbaton._estimate_finished(v_due, v_now, v_now + interval '1 second', v_max_rows) as f
            on f.queue_id = q.id
    ), periods as (
        -- Usually one, since queues are sampled together.
        select
            (l.before).counted_at as since, array_agg(l.id) as ids,
            min((l.before).last_job_id) filter (where l.jobs is null or (l.before).live_jobs is null) as since_id
        from live as l
        where (l.before).counted_at is not null
        group by 1
    ), changes as materialized (
        select c.*
        from periods as p
        cross join lateral (
            select q.id, f.finished, f.completed, f.timed_jobs, f.wait_seconds, f.run_seconds, e.attempts, n.jobs
            from unnest(p.ids) as q (id)
            left join pgbaton._estimate_finished(p.ids, p.since, v_now, v_max_rows) as f on f.queue_id = q.id
            left join pgbaton._estimate_failures(p.since, v_now, v_max_rows) as e on e.queue_id = q.id
            left join pgbaton._estimate_enqueued(p.since, v_now, p.since_id, v_last_job_id, 2 * v_max_rows) as n
                on n.queue_id = q.id
            offset 0
        ) as c
    )
    select
        l.id, v_minute, v_now, v_now,
        -- Exact counts of live jobs also show an enqueue that committed late.
        coalesce((l.before).enqueued, 0)
        + greatest(coalesce(l.jobs - (l.before).live_jobs + coalesce(c.finished, 0), c.jobs), 0),
        coalesce((l.before).completed, 0) + coalesce(c.completed, 0),
        coalesce((l.before).failed_attempts, 0) + coalesce(c.attempts, 0),
        l.backlog, l.dlq,
        coalesce((l.before).timed_jobs, 0) + coalesce(c.timed_jobs, 0),
        coalesce((l.before).wait_seconds, 0) + coalesce(c.wait_seconds, 0),
        coalesce((l.before).run_seconds, 0) + greatest(c.run_seconds, 0),
        l.jobs, v_last_job_id, greatest(date_part('epoch', l.oldest_ready_age), 0)
    from live as l
    left join changes as c on c.id = l.id
    on conflict on constraint queue_sample_pkey do update
    set sampled_at = excluded.sampled_at, counted_at = excluded.counted_at, enqueued = excluded.enqueued,
        completed = excluded.completed, failed_attempts = excluded.failed_attempts, backlog = excluded.backlog,
        dead_letters = excluded.dead_letters, timed_jobs = excluded.timed_jobs, wait_seconds = excluded.wait_seconds,
        run_seconds = excluded.run_seconds, live_jobs = excluded.live_jobs, last_job_id = excluded.last_job_id,
        oldest_ready_seconds = excluded.oldest_ready_seconds;
    get diagnostics v_count = row_count;
    return v_count;
end;
$$;
