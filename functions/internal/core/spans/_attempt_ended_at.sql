-- When the last attempt of a span finished, it failed, or an operator retried it; null before that. Unlike changed_at,
-- never the start of the wait for a list. Must stay inlinable.
create or replace function pgbaton._attempt_ended_at(
    state pgbaton.job_state, claimed_at timestamptz, changed_at timestamptz
)
returns timestamptz
language sql immutable parallel safe
as $$ select case when claimed_at is not null or state not in ('pending', 'waiting') then changed_at end $$;
