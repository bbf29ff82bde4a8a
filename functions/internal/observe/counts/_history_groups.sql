-- The parts in which the history of these queues is read: each lane without a tenant, and, as the negated id of the
-- queue, all its tenants together. Must stay inlinable.
create or replace function pgbaton._history_groups(queue_ids integer[])
returns table (id integer)
language sql stable
as $$
    select distinct case when pgbaton._is_common_lane(l.id) then l.id else -l.queue_id end from pgbaton.lane as l
    where l.queue_id = any (queue_ids) and l.tenant = ''
$$;
