-- Returns detached spans to their queue without counting the attempt. They are claimable after run_in (null for now).
-- Their extra_attempts is no longer null, by which _unclaim later tells them from jobs that have never run.
create or replace function pgbaton._release(spans pgbaton.span[], run_in interval)
returns void
language plpgsql volatile
as $$
begin
    perform pgbaton._reinsert_claimable(
        array(
            select pgbaton._make_span(
                lo => s.lo, hi => s.hi, lane_position => s.position, key_position => s.key_position,
                lease_token => null, lease_until => null, claimed_at => s.claimed_at, started_at => s.started_at,
                run_at => null, changed_at => null, day => s.day, queue_id => s.queue_id, lane_id => s.lane_id,
                state => s.state, attempt => s.attempt - 1, extra_attempts => coalesce(s.extra_attempts, 0),
                slot => s.slot, ready => s.ready, singleton_key => s.singleton_key, held_key => s.held_key,
                worker_id => s.worker_id, policy => s.policy
            )
            from unnest(spans) as s
        ),
        'retry', pgbaton._add_interval(pgbaton._now(), coalesce(run_in, '0'))
    );
end;
$$;
