-- Fast path of _detach_jobs for one job that is the first of its span, as when a worker reports its jobs one by one.
-- Returns null, without waiting, if the job is not first, does not qualify or is locked.
create or replace function pgbaton._detach_first(
    job_id bigint, states pgbaton.job_state[], is_fenced boolean, lease_token bigint, allowed_queue_ids integer[]
)
returns pgbaton.span
language plpgsql volatile
as $$
declare
    v_span pgbaton.span;
begin
    select s.* into v_span
    from pgbaton.span as s
    where pgbaton._covers(s.lo, s.hi, job_id)
        and pgbaton._is_detachable(s, states, is_fenced, _detach_first.lease_token, allowed_queue_ids)
    order by s.lo desc
    limit 1
    for update skip locked;
    if not found or v_span.lo <> job_id then
        return null;
    elsif v_span.hi > v_span.lo then
        return pgbaton._cut_span_front(v_span, 1);
    end if;
    delete from pgbaton.span as s where s.lo = v_span.lo and s.hi = v_span.hi;
    return v_span;
end;
$$;
