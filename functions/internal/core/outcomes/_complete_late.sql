-- Completes jobs that were archived as unknown_stopped, and returns them as spans without positions or keys. Their
-- batons were passed when they were archived.
create or replace function pgbaton._complete_late(job_ids bigint[], lease_token bigint)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_spans pgbaton.span[];
    v_allowed constant integer[] := pgbaton._allowed_queues('work');
begin
    with late as materialized (
        select h.lo from pgbaton.job_history as h
        where h.lo = any (job_ids) and h.state = 'unknown_stopped'
            and (v_allowed is null or h.queue_id = any (v_allowed))
            and (h.lease_token = _complete_late.lease_token
                or (_complete_late.lease_token is null and not pgbaton._needs_lease_token(h.queue_id)))
        order by h.lo
        for no key update  -- the producers of children hold the row for key share
    ), completed as (
        update pgbaton.job_history as h
        set state = 'completed', finished_at = pgbaton._now(), lease_token = null, first_xid = null
        from late as l
        where h.lo = l.lo and h.state = 'unknown_stopped'
        returning h.lo, h.day, h.queue_id, h.lane_id, h.attempt, h.extra_attempts, h.worker_id
    )
    select coalesce(array_agg(
        pgbaton._make_span(
            lo => c.lo, hi => c.lo, lane_position => 0, day => c.day, queue_id => c.queue_id, lane_id => c.lane_id,
            state => 'active', attempt => c.attempt, extra_attempts => c.extra_attempts, ready => false,
            worker_id => c.worker_id
        )
    ), '{}') into v_spans
    from completed as c;
    if pgbaton._has_dependencies_or_limits() then
        perform pgbaton._notify_dependents(v_spans, true);
    end if;
    return v_spans;
end;
$$;
