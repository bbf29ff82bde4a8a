-- The ids of the jobs of a queue whose outcomes the caller may read: all if it may monitor the queue, and otherwise
-- those of the runs that its role enqueued.
create or replace function pgbaton._readable_jobs(queue_id integer)
returns int8multirange
language plpgsql stable
as $$
begin
    if pgbaton._may_monitor(queue_id) then
        return '{(,)}'::int8multirange;
    end if;
    return (
        select coalesce(range_agg(int8range(r.lo, r.hi, '[]')), '{}')
        from pgbaton.enqueue_range as g
        cross join lateral unnest(g.los, g.his) as r (lo, hi)
        where g.queue_id = _readable_jobs.queue_id and (g.producer <> pgbaton._actor()) is not true
    );
end;
$$;
