-- For why_not_running: what holds the unclaimed holder of a job's key; otherwise null. Leaves out the pauses and rates
-- that hold the job itself too, and that no worker is running or has asked yet, which is not particular to the holder.
create or replace function pgbaton._why_holder_waits(job pgbaton.job_info, queue pgbaton.queue, holder pgbaton.span)
returns text
language plpgsql volatile
as $$
declare
    v_holder pgbaton.job_info;
begin
    if holder.state not in ('pending', 'retry', 'unknown_retry') then
        return null;
    end if;
    v_holder := pgbaton._job_info(holder.lo, 'operate');
    return (
        select string_agg(case
            when c.concerns_workers then (c.cause).sentence else 'The holder of the key cannot start: ' || c.clause
        end, ' ')
        from pgbaton._job_holds(holder.lo, holder, pgbaton._now()) as h
        cross join lateral pgbaton._cause_hold(v_holder, queue, h.hold, h.since, h.until) as c
        where h.hold not in ('queue pause', 'queue rate', 'key rate', 'no worker', 'next claim') and (
            h.hold not in ('tenant pause', 'tenant rate')
            or pgbaton._tenant_of(v_holder.tags) is distinct from pgbaton._tenant_of(job.tags)
        )
    );
exception
    when sqlstate 'PB002' then return null;  -- the holder was deleted between the reads
end;
$$;
