-- The error that is shown with a job in this state: a snooze's message while the job waits, and otherwise its last
-- error. The view live_jobs repeats this. Must stay inlinable.
create or replace function pgbaton._shown_error(state pgbaton.job_state, last_error text, snooze_message text)
returns text
language sql immutable
as $$
    select coalesce(case when state in ('pending', 'waiting', 'retry') then snooze_message end, last_error)
$$;
