-- The waiting FIFO jobs of a key that were never claimed, other than those of this transaction. While an old snapshot
-- shows one, the key has no new holder unnoticed: producers have seen the key as busy since then, and a promotion has
-- changed its event or that job, so locking it would fail. Must stay inlinable.
create or replace function pgbaton._unclaimed_waiters(queue_id integer, singleton_key text)
returns setof bigint
language sql stable
as $$
    select s.lo from only pgbaton.span as s
    where s.queue_id = _unclaimed_waiters.queue_id and s.singleton_key = _unclaimed_waiters.singleton_key
        and s.state = 'waiting' and s.policy is null and s.claimed_at is null and not pgbaton._may_be_own_row(s.xmin)
$$;
