-- The spans in about 256 random pages each of span and ready_span, with the number of jobs that each stands for.
-- Smaller tables are read in full, and their sums are exact.
create or replace function pgbaton._sampled_spans()
returns table (
    queue_id integer, state pgbaton.job_state, run_at timestamptz, singleton_key text, held_key text,
    jobs double precision, lo bigint, attempt integer, extra_attempts integer, changed_at timestamptz
)
language plpgsql stable
as $$
declare
    v_bytes constant bigint := 256 * current_setting('block_size')::bigint;
    v_keyed constant double precision := least(1, v_bytes / greatest(pg_relation_size('pgbaton.span'), 1)::float8);
    v_ready constant double precision := least(
        1, v_bytes / greatest(pg_relation_size('pgbaton.ready_span'), 1)::float8
    );
begin
    -- A fixed seed keeps estimates steady between calls.
    return query
    select
        s.queue_id, s.state, s.run_at, s.singleton_key, s.held_key, (s.hi - s.lo + 1) / v_keyed, s.lo, s.attempt,
        s.extra_attempts, s.changed_at
    from only pgbaton.span as s tablesample system (100 * v_keyed) repeatable (0)
    union all
    select
        s.queue_id, s.state, s.run_at, s.singleton_key, s.held_key, (s.hi - s.lo + 1) / v_ready, s.lo, s.attempt,
        s.extra_attempts, s.changed_at
    from pgbaton.ready_span as s tablesample system (100 * v_ready) repeatable (0);
end;
$$;
