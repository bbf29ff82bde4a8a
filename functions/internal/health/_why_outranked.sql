-- For why_not_running: says that jobs of a higher priority go before a job that waits for a limit or a busy worker;
-- otherwise null.
create or replace function pgbaton._why_outranked(job pgbaton.job_info, queue pgbaton.queue)
returns text
language plpgsql volatile
as $$
begin
    return (
        select format(
            'Jobs of priority %s are waiting too, and go before its priority %s. Call pgbaton.change_priority() if '
            'they should not.', max(l.priority), job.priority
        )
        from pgbaton._waiting_lanes(queue) as w
        cross join lateral (select n.priority from pgbaton.lane as n where n.id = w.lane_id offset 0) as l
        having max(l.priority) > job.priority
    );
end;
$$;
