-- The rings among these lanes, by queue and priority. A tenant has one turn in each group. Must stay inlinable.
create or replace function pgbaton._ring_groups(lane_ids integer[])
returns table (queue_id integer, priority integer, ring_ids integer[])
language sql stable
rows 1
as $$
    select l.queue_id, l.priority, array_agg(l.id) from (
        select n.id, n.queue_id, n.priority from pgbaton.lane as n
        where n.id = any (lane_ids) and pgbaton._is_tenant_lane(n.id) offset 0
    ) as l
    group by l.queue_id, l.priority
$$;
