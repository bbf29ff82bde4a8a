-- The attempts of each queue that failed from since to just before until. Exact up to max_rows in all queues together,
-- and otherwise estimated from that many. For a queue with less than a tenth of that sample, the failures that
-- _errors_of_queues finds are counted, and only the others are estimated.
create or replace function pgbaton._estimate_failures(since timestamptz, until timestamptz, max_rows integer)
returns table (queue_id integer, attempts bigint)
language plpgsql stable
as $$
declare
    v_slices constant integer := case when exists (
        select from pgbaton.job_error as e where e.failed_at >= since and e.failed_at < until offset max_rows
    ) then 1024 else 1 end;
begin
    return query
    with sampled as materialized (
        select l.queue_id, r.job_id, r.attempt, pgbaton._slice_weight(r.turn, max(r.turn) over (), v_slices) as weight
        from (
            select s.turn, e.job_id, e.attempt
            from pgbaton._time_slices(since, until, v_slices) as s
            cross join lateral (
                select o.job_id, o.attempt from pgbaton.job_error as o
                where o.failed_at >= s.starts_at and o.failed_at < s.ends_at
                offset 0
            ) as e
            limit max_rows
        ) as r
        cross join lateral (select o.lane_id from pgbaton.job as o where o.id = r.job_id offset 0) as j
        cross join lateral (select o.queue_id from pgbaton.lane as o where o.id = j.lane_id offset 0) as l
    ), failures as (
        select s.queue_id, s.job_id, s.attempt, s.weight from sampled as s
        union all
        select f.queue_id, f.job_id, f.attempt, 1
        from pgbaton._errors_of_queues(array(
            select q.id from pgbaton.queue as q
            except
            select s.queue_id from sampled as s group by s.queue_id having count(*) >= max_rows / 10
        ), since, until, max_rows / 2, max_rows / 2) as f
        where v_slices > 1
    )
    select f.queue_id, sum(f.weight)::bigint
    from (select n.queue_id, min(n.weight) as weight from failures as n group by n.queue_id, n.job_id, n.attempt) as f
    group by f.queue_id;
end;
$$;
