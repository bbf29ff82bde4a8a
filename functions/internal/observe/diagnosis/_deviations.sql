-- Findings on job types and workers that differ from their past or from their peers.
-- attempts: the _recent_attempts of these queues.
create or replace function pgbaton._deviations(attempts pgbaton.attempt_sample[], queue_ids integer[], at timestamptz)
returns setof pgbaton.finding
language plpgsql stable
as $$
begin
    if exists (select from unnest(attempts) as a where a.outcome = 'failed' and a.ended_at + '1 hour' > at) then
        return query select * from pgbaton._find_failing_workers(attempts, at);
    end if;
    if exists (select from unnest(attempts) as a where a.outcome = 'lost') then
        return query select * from pgbaton._find_lost_leases(attempts, at);
    end if;
    return query
    select * from pgbaton._find_slower_types(attempts, queue_ids, at)
    union all
    select * from pgbaton._find_stopped_types(attempts, queue_ids, at);
end;
$$;
