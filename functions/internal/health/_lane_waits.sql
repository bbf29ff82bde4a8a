-- _waiting_lanes, for the checks of long waits. list_until: for a lane that has waited since before the given time,
-- when its list is due, if it is still filling.
create or replace function pgbaton._lane_waits(queue pgbaton.queue, at timestamptz, before timestamptz)
returns table (lane_id integer, since timestamptz, list_until timestamptz)
language plpgsql volatile
as $$
begin
    return query
    with waiting as materialized (select w.* from pgbaton._waiting_lanes(queue) as w)
    select w.lane_id, w.since, l.until
    from waiting as w
    left join pgbaton._listed_lanes(
        queue, (select array_agg(n.lane_id) from waiting as n where n.since < before), at
    ) as l on l.lane_id = w.lane_id;
end;
$$;
