-- Whether a job of this queue can join the line of its key without the producers' lock: when it becomes due, or after
-- it ran without the baton. A claim could then promote it in a key that a producer has just found idle.
-- Must stay inlinable.
create or replace function pgbaton._may_rejoin_keys(policy pgbaton.queue_policy, is_reordered boolean)
returns boolean
language sql immutable parallel safe
as $$
    select policy <> 'fifo' or is_reordered
$$;
