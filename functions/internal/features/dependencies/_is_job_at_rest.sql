-- Whether no open transaction is finishing, claiming or moving this job. If so, any transaction that finishes it later
-- will see its current watchers. Never waits, and keeps the job from being removed until the transaction ends.
create or replace function pgbaton._is_job_at_rest(parent_id bigint)
returns boolean
language plpgsql volatile
as $$
begin
    return exists (
        select from pgbaton.span as s
        where pgbaton._covers(s.lo, s.hi, _is_job_at_rest.parent_id)
        for key share skip locked
    ) or (
        (pgbaton._live_span(parent_id)).lo is null
        and (
            pgbaton._state_of(parent_id) is distinct from 'unknown_stopped'  -- which can still be completed
            or exists (
                select from pgbaton.job_history as h
                where h.lo = _is_job_at_rest.parent_id and h.state = 'unknown_stopped'
                for share skip locked
            )
        )
    );
end;
$$;
