-- The first time from since on and before until at which a lease expires, in all queues or in those of queue_ids; null
-- if there is none. Reads each table apart, because ordering the view held_span sorts all leases of keyed jobs. Must
-- stay inlinable.
create or replace function pgbaton._first_expiry(
    since timestamptz, until timestamptz, of_all_queues boolean, queue_ids integer[]
)
returns table (lease_until timestamptz)
language sql stable
rows 1
as $$
    select least((
        select s.lease_until from pgbaton.leased_span as s
        where s.state in ('active', 'cancelling') and s.lease_until >= since and s.lease_until < until
            and (of_all_queues or s.queue_id = any (queue_ids))
        order by s.lease_until
        limit 1
    ), (
        select s.lease_until from only pgbaton.span as s
        where s.state in ('active', 'cancelling') and s.lease_until >= since and s.lease_until < until
            and (of_all_queues or s.queue_id = any (queue_ids))
        order by s.lease_until
        limit 1
    ))
$$;
