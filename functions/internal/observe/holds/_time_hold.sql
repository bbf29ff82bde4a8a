-- Why a job waits for its run_at: a backoff, a snooze or a delay. No row if it does not, or if it is stuck. snoozes,
-- snoozed_since: of a snooze. Must stay inlinable.
create or replace function pgbaton._time_hold(job_id bigint, span pgbaton.span, at timestamptz)
returns table (hold text, snoozes bigint, snoozed_since timestamptz)
language sql stable
as $$
    select
        case when t.status = 'backing_off' then 'backoff' when r.snoozed_since is null then 'delay' else 'snooze' end,
        r.snooze_count, r.snoozed_since
    from pgbaton._span_status(span, at, 'infinity') as t
    left join lateral (
        select n.snooze_count, n.snoozed_since from pgbaton.job_report as n
        where t.status = 'waiting' and n.job_id = _time_hold.job_id and n.snooze_attempt = (span).attempt + 1
        offset 0
    ) as r on true
    where t.status in ('waiting', 'backing_off')
$$;
