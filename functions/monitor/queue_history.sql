-- Throughput, backlog, failures and latency of a queue over the last period, oldest first, with one point for each step
-- in which run_maintenance or sample_queues ran. Rates are null for the first point, and are estimates above about
-- 10,000 jobs between two samples or 5,000 live jobs.
-- Reads the samples of the period.
-- period: how far to look back, from 1 minute to 1 day.
-- step: the time between points, from 1 minute to 1 day.
-- Raises PB001, PB009, 22004 or 22023.
create or replace function pgbaton.queue_history(
    queue text, period interval default '1 hour', step interval default '1 minute'
)
returns setof pgbaton.queue_history_point
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan
set enable_seqscan = off
set enable_bitmapscan = off
set jit = off
set timezone = 'UTC'
as $$
declare
    v_queue constant pgbaton.queue := pgbaton._require_queue(queue);
    v_now constant timestamptz := pgbaton._now();
    v_since timestamptz;
    v_first integer;
    v_last integer;
begin
    perform pgbaton._require_action(v_queue, 'monitor');
    if (period between '1 minute' and '1 day' and step between '1 minute' and '1 day') is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('period of %L or step of %L is out of range', period, step),
            hint = 'Pass intervals from 1 minute to 1 day.';
    end if;
    -- The rates of the first point need the step before it, which may lie behind a gap.
    v_since := date_bin(step, v_now - period, 'epoch') - interval '1 microsecond';
    if v_since > v_now - interval '1 day' then
        v_since := date_bin(step, coalesce(
            (pgbaton._last_sample(v_queue.id, pgbaton._sample_minute(v_since) + 1, v_since)).sampled_at, v_since
        ), 'epoch');
    end if;
    v_since := greatest(v_since, v_now - interval '1 day');
    v_first := pgbaton._sample_minute(v_since);
    v_last := v_first + least(ceil(extract(epoch from v_now - v_since) / 60), 1439);
    return query
    with steps as (
        -- Counters only grow, so their maximum is their last value.
        select
            max(s.sampled_at) as at, max(s.counted_at) as counted_at, max(s.enqueued) as enqueued,
            max(s.completed) as completed, max(s.failed_attempts) as failed_attempts, max(s.backlog) as backlog,
            max(s.dead_letters) as dead_letters, max(s.timed_jobs) as timed_jobs, max(s.wait_seconds) as wait_seconds,
            max(s.run_seconds) as run_seconds, max(s.oldest_ready_seconds) as oldest_ready_seconds
        from (values (v_first, v_last), (0, v_last - 1440)) as r (first, last)  -- before and after midnight
        cross join lateral (
            select n.* from pgbaton.queue_sample as n
            where n.queue_id = v_queue.id and n.minute between r.first and r.last
            offset 0
        ) as s
        where s.sampled_at between v_since and v_now
        group by date_bin(step, s.sampled_at, 'epoch')
    ), changes as (
        select
            s.at, s.backlog, s.dead_letters, s.oldest_ready_seconds,
            nullif(greatest(date_part('epoch', s.counted_at - lag(s.counted_at) over w), 0), 0) as seconds,
            s.enqueued - lag(s.enqueued) over w as enqueued,
            s.completed - lag(s.completed) over w as completed,
            s.failed_attempts - lag(s.failed_attempts) over w as failed_attempts,
            nullif(s.timed_jobs - lag(s.timed_jobs) over w, 0) as timed_jobs,
            s.wait_seconds - lag(s.wait_seconds) over w as wait_seconds,
            s.run_seconds - lag(s.run_seconds) over w as run_seconds
        from steps as s
        window w as (order by s.at)
    )
    select
        c.at, c.enqueued / c.seconds, c.completed / c.seconds, c.failed_attempts / c.seconds, c.backlog, c.dead_letters,
        c.wait_seconds / c.timed_jobs, c.run_seconds / c.timed_jobs, c.oldest_ready_seconds
    from changes as c
    where c.at >= v_now - period
    order by c.at;
end;
$$;
