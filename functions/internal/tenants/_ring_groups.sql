-- The rings among these lanes, by queue and priority. A tenant has one turn in each group. Must stay inlinable.
create or replace function pgbaton._ring_groups(lane_ids integer[])
returns table (queue_id integer, priority integer, ring_ids integer[])
language sql stable
rows 1
as $$
    select l.queue_id, l.priority, array_agg(u.id) from unnest(lane_ids) as u (id)
    cross join lateral (select n.queue_id, n.priority from pgbaton.lane as n where n.id = u.id offset 0) as l
    where u.id < 0
    group by l.queue_id, l.priority
$$;
