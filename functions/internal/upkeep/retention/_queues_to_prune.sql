-- The ids of the queues that have _idle_lanes. Checks once an hour, and only under READ COMMITTED, where the second
-- check in _delete_idle_lanes sees new jobs.
create or replace function pgbaton._queues_to_prune(at timestamptz)
returns text[]
language plpgsql volatile
as $$
declare
    v_cursor constant pgbaton.watermark := pgbaton._retention_cursor('idle lanes');
begin
    if not pgbaton._is_read_committed()
        or v_cursor.recorded_at between at - interval '1 hour' and at
    then
        return '{}';
    end if;
    -- The next page of the lanes of tenants, or the first one.
    perform pgbaton._set_retention_cursor('idle lanes', 0, coalesce((
        select l.id + 1 from pgbaton.lane as l where l.id < v_cursor.value order by l.id desc offset 5000 limit 1
    ), 0), at);
    return array(select l.queue_id::text from pgbaton._idle_lanes(null) as l group by l.queue_id order by l.queue_id);
end;
$$;
