-- Share-locks and returns the span of a job. All fields are null if the lease does not hold the job.
create or replace function pgbaton._lock_leased_job(job_id bigint, lease_token bigint)
returns pgbaton.span
language plpgsql volatile
as $$
declare
    v_span pgbaton.span;
    v_seen pgbaton.span;
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
begin
    -- If the span splits while we wait for its lock, the job moves to another row, so try again.
    loop
        select s.* into v_span
        from pgbaton.span as s
        where pgbaton._covers(s.lo, s.hi, _lock_leased_job.job_id)
            -- Not "=", which would let the planner read all spans of the claim through the token index.
            and s.lease_token is not distinct from _lock_leased_job.lease_token and s.state <> 'unknown_retry'
            and (v_allowed is null or s.queue_id = any (v_allowed))
        order by s.lo
        for share;
        exit when found or v_allowed is not null;
        v_seen := pgbaton._live_span(job_id);
        exit when v_seen.lease_token is distinct from _lock_leased_job.lease_token or v_seen.state = 'unknown_retry';
    end loop;
    if v_span.state = 'waiting'
        and not pgbaton._is_reserved(v_span.state, v_span.lease_token, v_span.queue_id, v_span.singleton_key)
    then
        return null;
    end if;
    return v_span;
end;
$$;
