-- Whether a claim with this filter could start a job outside the lanes and rings that it has yielded. The other
-- arguments are those of _lane_starts.
create or replace function pgbaton._has_work_left(
    queue_ids integer[], limited_ids integer[], job_types text[], types_by_queue jsonb, tags text[], yielded integer[]
)
returns boolean
language plpgsql volatile
as $$
declare
    v_now constant timestamptz := pgbaton._now();
    v_event_floor constant bigint := pgbaton._event_floor();
    v_lanes constant pgbaton.lanes := pgbaton._lane_starts(
        (pgbaton._queues_with_capacity(queue_ids, limited_ids)).open_ids, null, job_types, tags, null, types_by_queue
    );
begin
    return exists (
        select from unnest(v_lanes.lane_ids) as l (id)
        cross join lateral pgbaton._next_in_line(l.id, tags, cardinality(yielded) + 1, v_event_floor, v_now) as n
        where l.id <> all (yielded) and n.lane_id <> all (yielded)
    );
end;
$$;
