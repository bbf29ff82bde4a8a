-- Expires these jobs, which cannot start before their deadline, and returns how many it ended. It leaves those that are
-- running, reserved or locked, and dead letters, which wait for an operator.
create or replace function pgbaton._expire_unclaimed(job_ids bigint[])
returns integer
language plpgsql volatile
as $$
declare
    v_states constant pgbaton.job_state[] := '{waiting,pending,retry,unknown_retry}'::pgbaton.job_state[];
begin
    job_ids := array(
        select generate_series(greatest(s.lo, r.first), least(s.hi, r.last))
        from pgbaton._id_runs(job_ids) as r
        cross join lateral (
            select n.lo, n.hi from pgbaton.span as n
            where pgbaton._overlaps(n.lo, n.hi, r.first, r.last)
                and pgbaton._is_detachable(n, v_states, false, null, null)
            for update of n skip locked
        ) as s
    );
    -- An operator's retry may have cleared a deadline before the lock was taken.
    job_ids := array(
        select j.id from pgbaton._id_runs(job_ids) as r
        cross join lateral (
            select k.id from pgbaton.job as k
            where k.id between r.first and r.last and k.expires_at is not null
            offset 0
        ) as j
    );
    if job_ids <> '{}' then
        perform pgbaton._archive_expired(pgbaton._detach_jobs(job_ids, v_states));
    end if;
    return cardinality(job_ids);
end;
$$;
