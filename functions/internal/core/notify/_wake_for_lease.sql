-- Notifies the workers on these queues that would sleep past the expiry of a lease, so that it is recovered in time. A
-- woken worker registers again with a wait that ends then. Needed only for a lease that the caller chose: no worker
-- sleeps longer than the default leases of its queues.
create or replace function pgbaton._wake_for_lease(queue_ids integer[], lease_until timestamptz)
returns void
language plpgsql volatile
as $$
declare
    v_floor constant bigint := pgbaton._sleeper_floor();
    v_sleepers pgbaton.sleeper[];
begin
    select array_agg(s) into v_sleepers
    from pgbaton.sleeper as s
    where s.id >= v_floor and s.asleep_until > lease_until
        and (s.queue_ids is null or s.queue_ids && _wake_for_lease.queue_ids);
    if v_sleepers is not null then
        -- Any worker can recover the lease, but it watches only the leases of its own queues.
        perform pgbaton._notify_sleepers(v_sleepers, 1, lease_until, cardinality(queue_ids) > 1);
    end if;
end;
$$;
