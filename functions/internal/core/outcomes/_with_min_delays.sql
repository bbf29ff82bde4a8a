-- The outcomes, with run_in set to the longer of the retry delay and min_run_in where that is given. The jobs of a
-- retry_group share their jitter, as in _group_retries. Locks nothing: if the attempt changes, the outcome is refused.
create or replace function pgbaton._with_min_delays(outcomes jsonb)
returns jsonb
language plpgsql volatile
as $$
begin
    return (
        select jsonb_agg(
            case
                when d.min_run_in is null then d.outcome
                else d.outcome || jsonb_build_object('run_in', greatest(d.min_run_in, d.delay))
            end order by d.ordinal
        )
        from (
            select e.outcome, e.ordinal, o.min_run_in, coalesce(o.run_in, first_value(j.delay) over (
                partition by
                    o.retry_group, case when o.retry_group is null then e.ordinal end, j.queue_id, j.attempt,
                    (j.options).retry_delay, (j.options).retry_backoff, (j.options).backoff_schedule
            )) as delay
            from jsonb_array_elements(outcomes) with ordinality as e (outcome, ordinal)
            cross join lateral jsonb_to_record(e.outcome) as o (
                job_id bigint, run_in interval, min_run_in interval, retry_group bigint
            )
            left join lateral (
                -- A job that a key batch has reserved is on its first attempt, which is not counted yet.
                select
                    s.queue_id, greatest(s.attempt, 1) as attempt, k.options,
                    pgbaton._retry_delay(greatest(s.attempt, 1), k.options, q.queue) as delay
                from pgbaton._live_span(o.job_id) as s
                cross join lateral (select n.options from pgbaton.job as n where n.id = o.job_id offset 0) as k
                cross join lateral (select n from pgbaton.queue as n where n.id = s.queue_id offset 0) as q (queue)
                where o.min_run_in is not null
                offset 0
            ) as j on true
        ) as d
    );
end;
$$;
