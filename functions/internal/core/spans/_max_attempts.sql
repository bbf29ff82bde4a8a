-- The number of attempts that a job may use: its own limit or else its queue's, plus those that an operator granted.
-- Must stay inlinable.
create or replace function pgbaton._max_attempts(
    options pgbaton.job_options, queue_max_attempts integer, extra_attempts integer
)
returns integer
language sql immutable parallel safe
as $$
    select coalesce(options.max_attempts, queue_max_attempts) + coalesce(extra_attempts, 0)
$$;
