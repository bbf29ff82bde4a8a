-- The jobs lo to hi of a span as a span of their own, at the positions that they have in it. Must stay inlinable.
create or replace function pgbaton._span_part(span pgbaton.span, lo bigint, hi bigint)
returns pgbaton.span
language sql immutable parallel safe
as $$
    select pgbaton._make_span(
        lo => lo, hi => hi, lane_position => span.position + (hi - span.hi),
        key_position => span.key_position + (lo - span.lo), lease_token => span.lease_token,
        lease_until => span.lease_until, claimed_at => span.claimed_at, started_at => span.started_at,
        run_at => span.run_at, changed_at => span.changed_at, day => span.day, queue_id => span.queue_id,
        lane_id => span.lane_id, state => span.state, attempt => span.attempt, extra_attempts => span.extra_attempts,
        slot => span.slot, ready => span.ready, singleton_key => span.singleton_key, held_key => span.held_key,
        worker_id => span.worker_id, policy => span.policy
    )
$$;
