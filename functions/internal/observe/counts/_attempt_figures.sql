-- Sums attempts up by queue and job type, or by worker, for the period that ends at until. backlog counts the jobs that
-- waited then, and have been claimed or have ended since. is_now: until is the present.
create or replace function pgbaton._attempt_figures(
    attempts pgbaton.attempt_sample[], by_worker boolean, until timestamptz, period interval, is_now boolean
)
returns table (
    queue_id integer, name text, backlog bigint, running bigint, completed bigint, failed_attempts bigint,
    lost_leases bigint, mean_wait_seconds double precision, mean_run_seconds double precision,
    last_enqueued_at timestamptz, last_claimed_at timestamptz
)
language plpgsql stable
as $$
declare
    v_since constant timestamptz := until - period;
begin
    return query
    select
        case when not by_worker then a.queue_id end, case when by_worker then a.worker_id else a.job_type end,
        sum(case when a.queued_at <= until and coalesce(a.claimed_at, a.ended_at) > until then a.jobs else 0 end)::int8,
        sum(case
            when a.outcome = 'running' and (is_now or a.claimed_at <= until) then a.jobs
            when a.outcome <> 'ended' and a.claimed_at <= until and a.ended_at > until then a.jobs
            else 0
        end)::int8,
        sum(case p.outcome when 'completed' then a.jobs else 0 end)::int8,
        sum(case p.outcome when 'failed' then a.jobs else 0 end)::int8,
        sum(case p.outcome when 'lost' then a.jobs else 0 end)::int8,
        sum(a.jobs * greatest(date_part('epoch', a.claimed_at - a.due_at), 0)) filter (where p.outcome = 'completed')
        / sum(a.jobs) filter (where p.outcome = 'completed'),
        sum(a.jobs * greatest(date_part('epoch', a.ended_at - a.claimed_at), 0)) filter (where p.outcome = 'completed')
        / sum(a.jobs) filter (where p.outcome = 'completed'),
        max(a.created_at) filter (where a.created_at <= until), max(a.claimed_at)
    from unnest(attempts) as a
    cross join lateral (select case when a.ended_at > v_since and a.ended_at <= until then a.outcome end) as p (outcome)
    where a.outcome is not null
    group by 1, 2;
end;
$$;
