-- The failure that a job is being retried for, given the columns of its span. No row if it was snoozed or released
-- since, or retried by an operator. Must stay inlinable.
create or replace function pgbaton._retry_error(
    job_id bigint, state pgbaton.job_state, attempt integer, extra_attempts integer, changed_at timestamptz,
    run_at timestamptz
)
returns table (message text, failed_at timestamptz)
language sql stable
as $$
    select
        substr(case o.outcome when 'failed' then r.last_error else coalesce((
            -- report_crash puts the worker's id before the message.
            select substr(a.reason, strpos(a.reason, ': ') + 2) from pgbaton.audit as a
            where a.job_id = _retry_error.job_id and a.action = 'report_crash' and a.at >= p.ended_at
            order by a.id desc
            limit 1
        ), 'the worker lost its lease') end, 1, 1000),
        case o.outcome when 'failed' then r.last_retry_at else p.ended_at end
    from (select attempt - (state = 'active')::integer as number, least(changed_at, run_at) as ended_at) as p
    left join lateral (
        select n.last_error, n.last_retry_at, n.retry_count from pgbaton.job_report as n
        where n.job_id = _retry_error.job_id
        offset 0
    ) as r on true
    cross join lateral (
        select case
            when state = 'unknown_retry' then 'lost'
            when r.last_retry_at = changed_at then 'failed'
            -- A claim clears changed_at. The attempts decide then, unless the job was ever released or granted more.
            when extra_attempts is not null then null
            when r.retry_count = p.number then 'failed'
            else (
                select case when count(*) = 0 then 'lost' when max(e.failed_at) = r.last_retry_at then 'failed' end
                from pgbaton.job_error as e
                where e.job_id = _retry_error.job_id and e.attempt = p.number
            )
        end as outcome
        offset 0
    ) as o
    where o.outcome is not null
$$;
