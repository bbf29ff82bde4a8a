-- Builds a span from named arguments. lane_position is the column position, which is not allowed as an argument name. A
-- caller that copies a span names every field, so that none is lost unnoticed. Must stay inlinable.
create or replace function pgbaton._make_span(
    lo bigint, hi bigint, lane_position bigint default null, key_position bigint default null,
    lease_token bigint default null, lease_until timestamptz default null, claimed_at timestamptz default null,
    started_at timestamptz default null, run_at timestamptz default null, changed_at timestamptz default null,
    day date default null, queue_id integer default null, lane_id integer default null,
    state pgbaton.job_state default null, attempt integer default null, extra_attempts integer default null,
    slot smallint default null, ready boolean default null, singleton_key text default null, held_key text default null,
    worker_id text default null, policy pgbaton.queue_policy default null
)
returns pgbaton.span
language sql immutable parallel safe
as $$
    select row(
        lo, hi, lane_position, key_position, lease_token, lease_until, claimed_at, started_at, run_at, changed_at, day,
        queue_id, lane_id, state, attempt, extra_attempts, slot, ready, singleton_key, held_key, worker_id, policy
    )::pgbaton.span
$$;
