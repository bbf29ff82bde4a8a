-- The slot that a job occupies in its key. A unique index allows one span in each slot of a key.
-- 0: the job is running, or holds its key between attempts or after failing. Under exclusive, any job that can still
-- run.
-- -1: the job is queued, and the policy (short or stately) allows one such job. Queued means never claimed: a job that
-- was claimed counts as being in retry, even while it waits in line.
-- -2: the job waits for a retry, and stately allows one such job.
-- Positive, derived from the id: the job has the baton and was never claimed.
-- Null: the key allows any number of such jobs.
create or replace function pgbaton._slot(
    policy pgbaton.queue_policy, state pgbaton.job_state, claimed_at timestamptz, attempt integer, held_key text,
    lo bigint
)
returns smallint
language sql immutable
as $$
    select case
        when policy = 'short' then case when state = 'pending' then -1::smallint end
        when policy = 'exclusive' then case
            when state in ('pending', 'retry', 'unknown_retry', 'active', 'cancelling') then 0::smallint
        end
        when policy = 'stately' and state in ('pending', 'waiting') and claimed_at is null then -1::smallint
        when policy = 'stately' and state in ('retry', 'unknown_retry', 'waiting') and attempt > 0 then -2::smallint
        when policy is not null and state in ('active', 'cancelling') then 0::smallint
        when held_key is null then null
        when state = 'pending' then (1 + lo % 32767)::smallint
        else 0::smallint
    end
$$;
