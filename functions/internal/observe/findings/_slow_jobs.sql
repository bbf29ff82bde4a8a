-- The due job that has waited longest in each lane of the queues that are not paused, if it has waited for a minute or
-- is late. is_late: it has waited for its queue's longest_wait.
create or replace function pgbaton._slow_jobs(at timestamptz, queue_ids integer[])
returns table (lane_id integer, job_id bigint, since timestamptz, is_late boolean)
language plpgsql volatile
as $$
declare
    v_longest_wait constant interval := at - pgbaton._long_ago(at);
    -- Without claims and maintenance, nothing makes a job claimable when it is due or its lease has ended.
    v_is_idle constant boolean := not exists (
        select from pgbaton.watermark as w
        where w.kind = 'sweep' and w.lane_id = 0 and w.recorded_at >= at - least(v_longest_wait, '1 minute')
    );
begin
    return query
    with queues as materialized (
        select q as queue, q.id, q.policy, w.longest_wait, at - least(w.longest_wait, '1 minute') as slow
        from pgbaton.queue as q
        cross join lateral (
            select coalesce((
                select s.value::interval from pgbaton.setting as s where s.queue_id = q.id and s.name = 'longest_wait'
            ), v_longest_wait)
            offset 0
        ) as w (longest_wait)
        where not q.is_paused and (queue_ids is null or q.id = any (queue_ids))
    )
    select distinct on (j.lane_id) j.lane_id, j.job_id, j.since, at - j.since > j.longest_wait
    from (
        select f.lane_id, coalesce(o.job_id, f.job_id) as job_id, coalesce(o.since, f.since) as since, q.longest_wait
        from queues as q
        cross join lateral (
            select n.*, row_number() over (order by n.since) as place from pgbaton._first_ready_jobs(q.queue) as n
            where n.since < q.slow
        ) as f
        left join lateral (
            select n.* from pgbaton._oldest_of_lane(f.lane_id, q.slow) as n where q.policy = 'fifo' and f.place <= 20
            offset 0
        ) as o on true
        union all
        select s.lane_id, s.lo, greatest(s.run_at, s.changed_at), q.longest_wait
        from queues as q
        cross join lateral pgbaton._delayed_spans(q.id, '{pending,retry,unknown_retry}', 20) as s
        where v_is_idle and case when s.run_at < q.slow then
            (select t.status = 'ready' from pgbaton._span_status(s, at, at) as t)
        end
        union all
        select s.lane_id, s.lo, s.lease_until, q.longest_wait
        from (
            select n.* from pgbaton.held_span as n where (n.state = 'active' and n.lease_until < at) is true offset 0
        ) as s
        inner join queues as q on q.id = s.queue_id
        where v_is_idle and s.lease_until < q.slow
    ) as j
    order by j.lane_id, j.since, j.job_id;
end;
$$;
