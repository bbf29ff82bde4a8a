-- The reserved jobs lo to hi of a span, as a span on its first attempt under the holder's lease. The result does not
-- hold the key. Must stay inlinable.
create or replace function pgbaton._leased_part(
    span pgbaton.span, lo bigint, hi bigint, holder pgbaton.span, state pgbaton.job_state
)
returns pgbaton.span
language sql immutable
as $$
    select pgbaton._make_span(
        lo => lo, hi => hi, lane_position => span.position + (hi - span.hi),
        key_position => span.key_position + (lo - span.lo), lease_token => holder.lease_token,
        lease_until => holder.lease_until, claimed_at => holder.claimed_at, started_at => span.started_at,
        run_at => span.run_at, changed_at => null, day => span.day, queue_id => span.queue_id, lane_id => span.lane_id,
        state => state, attempt => 1, extra_attempts => span.extra_attempts, slot => null, ready => false,
        singleton_key => span.singleton_key, held_key => null, worker_id => holder.worker_id, policy => null
    )
$$;
