-- The lanes of the _first_ready_jobs of these queues, for the checks of long waits. list_until: for a lane that has
-- waited since before the given time, when its list is due, if it is still filling.
create or replace function pgbaton._waits_of_lanes(queue_ids integer[], at timestamptz, before timestamptz)
returns table (queue_id integer, lane_id integer, since timestamptz, list_until timestamptz)
language plpgsql volatile
as $$
begin
    return query
    with waiting as materialized (
        select q.id as queue_id, w.* from pgbaton.queue as q
        cross join lateral pgbaton._first_ready_jobs(q) as w
        where q.id = any (queue_ids)
    )
    select w.queue_id, w.lane_id, w.since, l.until
    from waiting as w
    left join pgbaton._filling_lanes(array(select n.lane_id from waiting as n where n.since < before), at) as l
        on l.lane_id = w.lane_id;
end;
$$;
