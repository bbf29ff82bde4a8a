-- The job type of which a lane's workers hold the most jobs, of their total; no row if they hold none. since: its
-- oldest claim. takers: as in _lane_workers. A worker that it omits counts if it holds a job of the lane's queue.
-- Counts only jobs of queue_ids (null: all).
create or replace function pgbaton._busiest_type(queue_id integer, takers jsonb, queue_ids integer[])
returns table (queue text, job_type text, jobs bigint, total bigint, since timestamptz)
language plpgsql volatile
as $$
begin
    return query
    select
        (select q.name from pgbaton.queue as q where q.id = l.queue_id), l.job_type, sum(h.jobs)::bigint,
        (sum(sum(h.jobs)) over ())::bigint, min(h.since)
    from (
        select
            s.lane_id, sum(s.hi - s.lo + 1) as jobs, min(s.claimed_at) as since, coalesce(
                (takers -> s.worker_id)::boolean,
                bool_or(s.queue_id = _busiest_type.queue_id) over (partition by s.worker_id)
            ) as is_taker
        from pgbaton.held_span as s
        where queue_ids is null or s.queue_id = any (queue_ids)
        group by s.worker_id, s.queue_id, s.lane_id
    ) as h
    cross join lateral (select n.queue_id, n.job_type from pgbaton.lane as n where n.id = h.lane_id offset 0) as l
    where h.is_taker
    group by l.queue_id, l.job_type
    order by sum(h.jobs) desc, min(h.since), l.queue_id, l.job_type
    limit 1;
end;
$$;
