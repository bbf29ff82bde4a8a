-- What the jobs of a live span are doing or waiting for. "key" and "dependency" mean that their progress depends on
-- other jobs, which the caller must look up. Must stay inlinable.
create or replace function pgbaton._span_status(span pgbaton.span, at timestamptz, horizon_at timestamptz)
returns table (status text)
language sql stable
as $$
    select case
        when (span).state in ('active', 'cancelling') then 'running'
        when c.is_failed then 'failed'
        when c.is_queue_paused then 'paused queue'
        when c.is_key_paused then 'paused key'
        when pgbaton._waits_for_parents((span).run_at) then 'dependency'
        when (span).state = 'waiting' then 'key'
        when exists (select from pgbaton.timed_pause as p where p.ends_at > horizon_at and p.paused_at < p.ends_at)
            and pgbaton._lane_paused_until((span).lane_id, horizon_at) is not null then 'scheduled'
        when ((span).run_at > at) is not true then 'ready'
        -- A snoozed job is in the state retry too, but no failure put it there.
        when (span).state = 'retry' and exists (
            select from pgbaton.job_report as r
            where r.job_id = (span).lo and r.last_retry_at = (span).changed_at
            offset 0
        ) then 'backing_off'
        when (span).run_at > horizon_at then 'scheduled'
        else 'waiting'
    end
    from pgbaton._stuck_causes(span) as c
    offset 0
$$;
