-- Returns detached spans to their queue without counting the attempt. They are claimable after run_in (null for now).
-- Their extra_attempts is no longer null, by which _unclaim later tells them from jobs that have never run.
create or replace function pgbaton._release(spans pgbaton.span[], run_in interval)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._reinsert_claimable(
        array(
            select row(
                s.lo, s.hi, s.position, s.key_position, null, null, s.claimed_at, s.started_at, null, null, s.day,
                s.queue_id, s.lane_id, s.state, s.attempt - 1, coalesce(s.extra_attempts, 0), s.slot, s.ready,
                s.singleton_key, s.held_key, s.worker_id, s.policy
            )::pgbaton.span
            from unnest(spans) as s
        ),
        'retry', pgbaton._add_interval(pgbaton._now(), coalesce(run_in, '0'))
    );
end;
$$;
