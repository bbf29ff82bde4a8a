-- The heads of these lanes, with null for those of one queue, so that a claim reads them no further.
create or replace function pgbaton._heads_without_queue(lanes pgbaton.lanes, queue_id integer)
returns bigint[]
language plpgsql stable
as $$
begin
    return array(
        select case when _heads_without_queue.queue_id <> (
            select l.queue_id from pgbaton.lane as l where l.id = h.lane_id
        ) then h.head end
        from unnest(lanes.lane_ids, lanes.heads) with ordinality as h (lane_id, head, ordinal)
        order by h.ordinal
    );
end;
$$;
